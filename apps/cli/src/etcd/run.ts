/** `quorate etcd`: runs one member with the settings of etcd. */

import { execFile } from "node:child_process";
import path from "node:path";

import {
  type EtcdOptions,
  help,
  readEtcdOptions,
  translate,
  type Translation,
  usage,
  withEtcdFlags,
} from "@quorate/etcd/compat";
import { createLogger, type Logger } from "@quorate/net/logging";
import { type CompleteSettings, hasNodeData, saveCluster } from "@quorate/server";
import { reasonOf, ServerError, version } from "@quorate/server/settings";

import { EXIT, type ExitStatus } from "../errors.ts";
import { serveWith } from "../serve.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { certificatesOf } from "./certificates.ts";
import { forceNewCluster, recordFlag } from "./force-new-cluster.ts";
import { memberSettings } from "./member-settings.ts";
import { membershipOf } from "./membership.ts";
import { convertRestored } from "./restored-directory.ts";

/** @throws ServerError for unknown flags, and as {@link serveWith}. */
export async function etcd(args: readonly string[], terminal: Terminal): Promise<ExitStatus> {
  if (/^--?version$/.test(args[0] ?? "")) {
    terminal.write(`etcd Version: 3.5.24\nQuorate Version: ${version()}\n`);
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
  return runMember(options, terminal).catch((error: unknown) => {
    if (!(error instanceof ServerError)) throw error;
    if (error.data.code === "setting") throw usage(withEtcdFlags(error.message));
    if (error.data.code !== "removed") throw error;
    // As in etcd, being removed is not a failure. Exit with status 0, so that a unit with Restart=on-failure stays
    // stopped.
    const remedy = "to join again it needs etcdctl member add and an empty directory";
    terminal.warn(
      `quorate: ${options.get("name") ?? "default"} was removed from the cluster; ${remedy}`,
    );
    return EXIT.fine;
  });
}

async function runMember(options: EtcdOptions, terminal: Terminal): Promise<ExitStatus> {
  const translation = translate(options, hasNodeData);
  const { dataDir } = translation;
  const certificates = await certificatesOf(options, translation);
  await convertRestored(translation, terminal);
  const isForced = options.isOn("force-new-cluster");
  if (isForced) await forceNewCluster(translation, certificates.readPeers().dialling, terminal);
  const { flags, founded } = await membershipOf(translation, options);
  const read = (): CompleteSettings => memberSettings(translation, certificates, flags);
  const logger = loggerOf(translation, read());
  for (const note of options.notes) terminal.warn(`quorate: ${note}`);
  if (path.basename(dataDir) !== "member") {
    terminal.warn(
      `quorate: scripts that test or delete ${path.join(dataDir, "member")} will not find this member's data: stop the member, and move the contents of ${dataDir} there`,
    );
  }
  return serveWith(read, terminal, {
    logger,
    onServing: () => {
      if (founded !== undefined) saveCluster(dataDir, founded);
      recordFlag(dataDir, isForced);
    },
    onReady: () => {
      // Tools that launch etcd wait for these exact log lines.
      logger.info("enabled capabilities for version 3.5");
      logger.info("published local member to cluster through raft");
      logger.info("ready to serve client requests");
      notifySystemd(logger);
    },
  });
}

function loggerOf({ logOutputs }: Translation, { name, logLevel }: CompleteSettings): Logger {
  try {
    return createLogger(name, logLevel, logOutputs);
  } catch (error) {
    throw usage(`--log-outputs: ${reasonOf(error)}`);
  }
}

/** Tells systemd that the member is ready, which units with Type=notify wait for. */
function notifySystemd(logger: Logger): void {
  if (process.env["NOTIFY_SOCKET"] === undefined) return;
  logger.info("running systemd-notify, for which the unit needs NotifyAccess=all");
  execFile("systemd-notify", ["--ready"], (error) => {
    if (error !== null) logger.warn(`systemd was not notified: ${reasonOf(error)}`);
  });
}
