/** `quorate etcd`: runs one member with the settings of etcd. */

import { spawn } from "node:child_process";
import path from "node:path";

import { help, presetsIn, readEtcdOptions, translate } from "@quorate/etcd/compat";
import { type Addresses, hasNodeData, saveCluster } from "@quorate/server";
import { ServerError, version } from "@quorate/server/settings";

import { EXIT, type ExitStatus } from "../errors.ts";
import { serve } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { forceNewCluster, recordFlag } from "./force-new-cluster.ts";
import { membershipOf } from "./membership.ts";

/** @throws ServerError for unknown flags, and as {@link serve}. */
export async function etcd(args: readonly string[], terminal: Terminal): Promise<ExitStatus> {
  if (/^--?version$/.test(args[0] ?? "")) {
    terminal.write(`etcd Version: 3.5.24\nQuorate Version: ${version()}\n`);
    return EXIT.fine;
  }
  const options = await readEtcdOptions(args, process.env);
  if (options.has("help")) {
    terminal.write(help());
    return EXIT.fine;
  }
  const isForced = options.get("force-new-cluster") === "true";
  const translation = translate(options, hasNodeData);
  const { name, dataDir, ignored } = translation;
  if (isForced) await forceNewCluster(translation, terminal);
  const { flags, founded } = await membershipOf(translation, options);
  if (ignored.length > 0) {
    terminal.warn(`quorate: these settings have no effect: ${ignored.join(", ")}`);
  }
  if (path.basename(dataDir) !== "member") {
    terminal.warn(
      `quorate: scripts that test or delete ${path.join(dataDir, "member")} miss the data of this member: stop it, and move the content of ${dataDir} there`,
    );
  }
  const onServing = (addresses: Addresses): void => {
    if (founded !== undefined) saveCluster(dataDir, founded);
    recordFlag(dataDir, isForced);
    // Launchers made for etcd wait for these words.
    const urls = `[http://${addresses["etcd"] ?? ""}]`;
    terminal.warn(`published {Name:${name} ClientURLs:${urls}} to cluster`);
    terminal.warn("ready to serve client requests");
    notifySystemd();
  };
  const served = serve(
    { ...translation.flags, ...flags },
    terminal,
    onServing,
    presetsIn(process.env),
  );
  return served.catch((error: unknown) => {
    if (!(error instanceof ServerError) || error.data.code !== "removed") throw error;
    // As in etcd, a removal is no failure, so a unit with Restart=on-failure stays stopped.
    const remedy = "to join again it needs etcdctl member add and an empty directory";
    terminal.warn(`quorate: ${name} was removed from the cluster; ${remedy}`);
    return EXIT.fine;
  });
}

/** For units with Type=notify. */
function notifySystemd(): void {
  if (process.env["NOTIFY_SOCKET"] === undefined) return;
  spawn("systemd-notify", ["--ready"], { stdio: "ignore" }).on("error", () => {});
}
