/** `quorate etcd`: runs one member with the settings of etcd. */

import { execFile } from "node:child_process";
import path from "node:path";

import {
  CLUSTER_VERSION,
  ETCD_VERSION,
  type EtcdOptions,
  help,
  readEtcdOptions,
  translate,
  type Translation,
  usage,
  withEtcdFlags,
} from "@quorate/etcd/compat";
import type { Logger } from "@quorate/net/logging";
import { type CompleteSettings, hasNodeData, saveCluster } from "@quorate/server";
import { reasonOf, ServerError, version } from "@quorate/server/settings";

import { EXIT, type ExitStatus } from "../errors.ts";
import { limitYoungGeneration } from "../gc.ts";
import { serveWith } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { certificatesOf } from "./certificates.ts";
import { forceNewCluster, recordFlag } from "./force-new-cluster.ts";
import { logAsTerminal, openLog } from "./log.ts";
import { memberSettings } from "./member-settings.ts";
import { membershipOf, tokenOf } from "./membership.ts";
import { convertRestored } from "./restored-directory.ts";

/** @throws ServerError for unknown flags, and as {@link serveWith}. */
export async function etcd(args: readonly string[], terminal: Terminal): Promise<ExitStatus> {
  if (/^--?version$/.test(args[0] ?? "")) {
    terminal.write(`etcd Version: ${ETCD_VERSION}\nQuorate Version: ${version()}\n`);
    return EXIT.fine;
  }
  if (args[0] === "gateway" || args[0] === "grpc-proxy") {
    throw usage(`${args[0]} is not part of Quorate: keep etcd's binary for it`);
  }
  const options = await readEtcdOptions(args, process.env);
  if (options === undefined) {
    terminal.write(help());
    return EXIT.fine;
  }
  try {
    return await runLogged(options);
  } catch (error) {
    const isSetting = error instanceof ServerError && error.data.code === "setting";
    throw isSetting ? usage(withEtcdFlags(error.message)) : error;
  }
}

async function runLogged(options: EtcdOptions): Promise<ExitStatus> {
  const translation = translate(options, hasNodeData);
  const logger = openLog(translation);
  try {
    return await runMember(options, translation, logger);
  } catch (error) {
    if (!(error instanceof ServerError) || error.data.code !== "removed") {
      logger.fatal(withEtcdFlags(reasonOf(error)));
      throw error;
    }
    // As in etcd, being removed is not a failure. Exit with status 0, so that a unit with Restart=on-failure stays
    // stopped.
    const remedy =
      "to join again it needs etcdctl member add, an empty directory, and --initial-cluster-state existing. If it has been added again already, it needs only the last two";
    logger.warn(`${translation.member.alias} was removed from the cluster; ${remedy}`);
    return EXIT.fine;
  }
}

async function runMember(options: EtcdOptions, translation: Translation, logger: Logger): Promise<ExitStatus> {
  const terminal = logAsTerminal(logger);
  const { dataDir } = translation;
  const certificates = await certificatesOf(options, translation);
  await convertRestored(translation, tokenOf(options), terminal);
  const isForced = options.isOn("force-new-cluster");
  if (isForced) await forceNewCluster(translation, certificates.readPeers().dialling, terminal);
  const { flags, foundingSettings, founded } = await membershipOf(translation, options);
  const read = (): CompleteSettings => ({ ...memberSettings(translation, certificates, flags), foundingSettings });
  logger.level = read().logLevel;
  for (const note of options.notes) logger.warn(note);
  if (path.basename(dataDir) !== "member") {
    logger.warn(
      `scripts that test or delete ${path.join(dataDir, "member")} will not find this member's data: stop the member, and move the contents of ${dataDir} there`,
    );
  }
  return serveWith(read, terminal, {
    logger,
    // etcd's own units need not restart it, because it goes on by itself after its volume was restored.
    restarts: true,
    onServing: () => {
      if (founded !== undefined) saveCluster(dataDir, founded);
      recordFlag(dataDir, isForced);
    },
    onReady: () => {
      // This call changes a V8 flag, after which V8 rejects the cached code of Node's own modules. So it waits until
      // the member has started.
      limitYoungGeneration();
      // Tools that launch etcd wait for these exact log lines.
      logger.info(`enabled capabilities for version ${CLUSTER_VERSION.replace(/\.0$/, "")}`);
      logger.info("published local member to cluster through raft");
      logger.info("ready to serve client requests");
      notifySystemd(logger);
    },
  });
}

/** Tells systemd that the member is ready, which units with Type=notify wait for. */
function notifySystemd(logger: Logger): void {
  if (process.env["NOTIFY_SOCKET"] === undefined) return;
  logger.info("running systemd-notify, for which the unit needs NotifyAccess=all");
  execFile("systemd-notify", ["--ready"], (error) => {
    if (error !== null) logger.warn(`systemd was not notified: ${reasonOf(error)}`);
  });
}
