/**
 * etcd's `--force-new-cluster`, as `quorate recover` before the start. etcd drops the other members at every start with
 * the flag, so a flag that stays in a unit file breaks up the repaired cluster. Here it only has an effect if the previous
 * start was without it.
 */

import fs from "node:fs";
import net from "node:net";
import path from "node:path";

import { listOf, presetsIn, statusAddressOf, type Translation } from "@quorate/etcd/compat";
import type { Address } from "@quorate/net";
import { hasNodeData, nodeSettings, recover, type Remains, requestTls } from "@quorate/server";
import { fetchStatus } from "@quorate/server/client";
import { readSavedCluster } from "@quorate/server/settings";
import { syncDirectorySync } from "@quorate/storage";

import { survey } from "../backup/survey.ts";
import { CliError } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

/** A file in the data directory. It exists if the latest start had the flag. */
const MARKER = "force-new-cluster";
/** Timeout for the status of another member, and for the test of its port for peers. */
const STATUS_MS = 1500;

/**
 * Makes the member the only one of a new cluster, or logs why the flag has no effect.
 * @throws CliError if another member has a leader, or runs and its status is unknown; as {@link recover}.
 */
export async function forceNewCluster(
  { flags, name, dataDir, cluster }: Translation,
  terminal: Terminal,
): Promise<void> {
  const log = (line: string): void => terminal.warn(`quorate: --force-new-cluster ${line}`);
  if (!hasNodeData(dataDir)) return log(`has no effect, since ${dataDir} has no data`);
  const marker = path.join(dataDir, MARKER);
  if (fs.existsSync(marker)) {
    return log(
      `has no effect, since the previous start had it, too: the members stay. Remove the flag. If a majority is lost again, delete ${marker} and restart`,
    );
  }
  const options = { dataDir, name, address: undefined, bumpRevision: 0 };
  const listed = readSavedCluster(dataDir)?.members ?? cluster;
  const kept = await recover(options, async (remains) => {
    if (remains === undefined) {
      // The others may have returned since the interruption. Their addresses in the data may be moved away already.
      const others = cluster.filter((each) => each.name !== name);
      const remedy = "stop the other members first, or wipe this one and add it again";
      await refuseRunning(others, remedy);
      return true;
    }
    // An empty cluster would stop the members that have the data.
    const isAlone = remains.others.length === 0 && listed.length === 1;
    if (remains.isEmpty || isAlone) {
      const cause = isAlone ? `${name} is the only member` : `${dataDir} has no data`;
      log(`has no effect, since ${cause}`);
      return false;
    }
    // The data lacks founders that were never connected, and may lack the addresses of all founders.
    const known = new Set([remains.formerName, ...remains.peers.map((peer) => peer.name)]);
    await refuseSplit([...remains.peers, ...listed.filter((each) => !known.has(each.name))], flags);
    log(`drops the other members. ${survey(remains).join("\n")}`);
    return true;
  });
  if (kept === undefined) return;
  recordFlag(dataDir, true);
  log(
    `has made ${name} the only member of a new cluster. Restart clients that may have seen later revisions: their watches would miss changes. Delete ${kept}, the old data, when the new cluster works`,
  );
}

/** Records whether this start has the flag. The directory must exist. */
export function recordFlag(dataDir: string, isGiven: boolean): void {
  const marker = path.join(dataDir, MARKER);
  if (isGiven) fs.writeFileSync(marker, "", { flush: true });
  else fs.rmSync(marker, { force: true });
  syncDirectorySync(dataDir);
}

/** A member with a leader accepts writes, which the new cluster would not have. */
async function refuseSplit(peers: Remains["peers"], flags: Translation["flags"]): Promise<void> {
  const { clientTls } = nodeSettings({
    flags,
    environment: process.env,
    presets: presetsIn(process.env),
  });
  const request = { timeoutMs: STATUS_MS, tls: requestTls(clientTls) };
  const results = await Promise.all(
    peers.map((peer) => fetchStatus(statusAddressOf(peer), request)),
  );
  const serving = results.flatMap((result) => {
    if (result.type !== "report") return [];
    return result.report.groups.some(({ leader }) => leader !== null) ? [result.report.name] : [];
  });
  const remedy = "start without the flag, or stop the other members first";
  if (serving.length > 0) {
    throw refusal(`a cluster with a leader runs on ${serving.join(" and ")}: ${remedy}`);
  }
  // A firewall that was set up for etcd closes the port for status.
  const unknown = peers.filter((_, index) => results[index]!.type !== "report");
  await refuseRunning(unknown, remedy);
}

/** The port for peers shows whether a member runs, but not whether it has a leader. */
async function refuseRunning(peers: Remains["peers"], remedy: string): Promise<void> {
  const listens = await Promise.all(peers.map(isListening));
  const running = peers.filter((_, index) => listens[index]);
  if (running.length === 0) return;
  throw refusal(`a cluster with a leader may run on ${listOf(running)}: ${remedy}`);
}

/** A member waits for the handshake. A proxy in front of a stopped member accepts the connection, too, but closes it. */
function isListening({ host, port }: Address): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ host, port, timeout: STATUS_MS }).resume();
    socket.on("timeout", () => {
      resolve(!socket.connecting);
      socket.destroy();
    });
    socket.on("error", () => {}).on("close", () => resolve(false));
  });
}

function refusal(cause: string): CliError {
  return new CliError({
    code: "passing",
    reason: `--force-new-cluster is refused, since ${cause}`,
  });
}
