/**
 * Implements etcd's `--force-new-cluster` by running `quorate recover` before the member starts.
 *
 * etcd drops the other members at every start with this flag, so a flag that is left in a unit file breaks up the
 * repaired cluster. Here the flag takes effect only if the previous start did not have it.
 */

import fs from "node:fs";
import path from "node:path";

import type { Translation } from "@quorate/etcd/compat";
import type { HostTls } from "@quorate/host";
import { formatAddress } from "@quorate/net";
import { hasNodeData, type KnownMember, recover, type SurvivingData } from "@quorate/server";
import { readSavedCluster } from "@quorate/server/settings";
import { syncDirectorySync } from "@quorate/storage";

import { askMembers, listening, splitBrainRisk } from "../backup/former-members.ts";
import { describeRecovery } from "../backup/describe-data.ts";
import { CliError } from "../errors.ts";
import { progressOn } from "../terminal/progress.ts";
import type { Terminal } from "../terminal/terminal.ts";

/** Name of a marker file in the data directory, which exists if the last start had `--force-new-cluster`. */
const MARKER = "force-new-cluster";

/**
 * Makes this member the only member of a new cluster, or logs why the flag has no effect.
 * @param tls - TLS options for requests to the other members.
 * @throws CliError if another member has a leader, or is running with an unknown status. Also throws the errors of
 *   {@link recover}.
 */
export async function forceNewCluster(
  { name, dataDir, urls: { cluster } }: Translation,
  tls: HostTls | undefined,
  terminal: Terminal,
): Promise<void> {
  const log = (line: string): void => terminal.warn(`quorate: --force-new-cluster ${line}`);
  if (!hasNodeData(dataDir)) return log(`has no effect, since ${dataDir} has no data`);
  const marker = path.join(dataDir, MARKER);
  if (fs.existsSync(marker)) {
    return log(
      `has no effect, since the previous start also had this flag, so the members are unchanged. Remove the flag. If a majority is lost again, delete ${marker} and restart`,
    );
  }
  const options = { dataDir, name, address: undefined, progress: progressOn(terminal) };
  const listed = readSavedCluster(dataDir)?.members ?? cluster;
  const kept = await recover(options, async (surviving) => {
    if (surviving === undefined) {
      // An earlier recovery was interrupted, and the other members may have come back since. Take their addresses from
      // the flags, because the old data may have been moved away already.
      const others = cluster.filter((each) => each.name !== name).map(known);
      const cause = splitBrainRisk({ reports: [], silent: await listening(others) });
      if (cause === undefined) return true;
      throw refusal(cause, "stop the other members first, or wipe this one and add it again");
    }
    // Ignore `--force-new-cluster` if this member has no data. It would found an empty cluster, which would then stop
    // the members that do have data.
    const isAlone = surviving.others.length === 0 && listed.length === 1;
    if (surviving.isEmpty || isAlone) {
      const cause = isAlone ? `${name} is the only member` : `${dataDir} has no data`;
      log(`has no effect, since ${cause}`);
      return false;
    }
    // Ask the members from `--initial-cluster` as well as those recorded in the data directory. The directory does not
    // record founding members that never connected, and it may lack the addresses of all founding members.
    const named = new Set([surviving.formerName, ...surviving.peers.map((peer) => peer.name)]);
    await refuseSplit([...surviving.peers, ...listed.filter((each) => !named.has(each.name))], tls);
    log(`drops the other members. ${describeRecovery(surviving).join("\n")}`);
    return true;
  });
  if (kept === undefined) return;
  recordFlag(dataDir, true);
  log(`has made ${name} the only member of a new cluster. Delete ${kept}, the old data, when the new cluster works`);
}

/** Records whether this start has the flag. The directory must exist. */
export function recordFlag(dataDir: string, isGiven: boolean): void {
  const marker = path.join(dataDir, MARKER);
  if (isGiven) fs.writeFileSync(marker, "", { flush: true });
  else fs.rmSync(marker, { force: true });
  syncDirectorySync(dataDir);
}

/**
 * Refuses to continue if another member has a leader, because that cluster accepts writes that the new one would miss.
 */
async function refuseSplit(peers: SurvivingData["peers"], tls: HostTls | undefined): Promise<void> {
  const cause = splitBrainRisk(await askMembers(peers.map(known), tls));
  if (cause !== undefined) throw refusal(cause, "start without the flag, or stop the other members first");
}

function known(peer: SurvivingData["peers"][number]): KnownMember {
  return { name: peer.name, peer: formatAddress(peer), http: formatAddress(peer) };
}

function refusal(cause: string, remedy: string): CliError {
  const reason = `--force-new-cluster is refused, since ${cause}: ${remedy}`;
  return new CliError({ code: "transient", reason });
}
