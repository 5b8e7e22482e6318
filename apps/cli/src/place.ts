/** The place of a node in an existing cluster, which it gets before it starts. */

import fs from "node:fs";
import path from "node:path";

import { HostError } from "@quorate/host";
import {
  type CompleteSettings,
  join,
  joined,
  type JoinOptions,
  rejoin,
  requestTls,
  type SavedCluster,
  withKept,
} from "@quorate/server";
import { PEER, ServerError } from "@quorate/server/settings";

import { CliError } from "./errors.ts";
import type { Terminal } from "./terminal/terminal.ts";

export interface Place {
  readonly settings: CompleteSettings;
  /** What the node saves once its directory exists; undefined if it has not joined now. */
  readonly cluster: SavedCluster | undefined;
}

/** Timeout for a member's answer. */
const ASK_MS = 1500;

/** Waits until the cluster has accepted a node that joins. Undefined if `stopped` resolves before. */
export async function findPlace(
  given: CompleteSettings,
  stopped: Promise<unknown>,
  terminal: Terminal,
): Promise<Place | undefined> {
  const { name: node, join: contacts, clientTls, portOf } = given;
  const stop = new AbortController();
  void stopped.then(() => stop.abort());
  const requests: Omit<JoinOptions, "self"> = {
    contacts,
    request: { timeoutMs: ASK_MS, tls: requestTls(clientTls), tokenFile: given.operatorTokenFile },
    onWait: (waitingFor) => terminal.write(`${node} is waiting for ${waitingFor}\n`),
    signal: stop.signal,
  };
  const hasNoData = given.rejoin && !fs.existsSync(given.dataDir);
  const settings = hasNoData ? await withFormerPlace(given, requests) : given;
  if (settings?.membership !== "joining") return settings && { settings, cluster: undefined };
  const { name, host } = settings;
  const cluster = await join({ self: { name, host, port: portOf(PEER) }, ...requests });
  if (cluster === undefined) return undefined;
  return { settings: withKept(joined(settings, cluster), cluster.kept, "the cluster"), cluster };
}

/** The settings of a node that may have lost its data: if so, those of a new member in its place. */
async function withFormerPlace(
  settings: CompleteSettings,
  requests: Omit<JoinOptions, "self">,
): Promise<CompleteSettings | undefined> {
  const { name: node, cluster, dataDir } = settings;
  const self = cluster.find((member) => member.name === node)!;
  const place = await rejoin({ self, ...requests });
  if (place?.type !== "member") return place && settings;
  const { name } = place;
  const directory = path.join(path.dirname(dataDir), name);
  return { ...settings, name, dataDir: directory, membership: "joining" };
}

/** If the other members reject the data of a node, sets it aside, so that the next start makes a new member. */
export function withoutLostData(dataDir: string, error: unknown): unknown {
  const cause = error instanceof ServerError ? error.cause : error;
  if (!(cause instanceof HostError) || cause.data.code !== "refused" || !cause.data.isDataLost) {
    return error;
  }
  const aside = `${dataDir}.lost-${Date.now()}`;
  fs.renameSync(dataDir, aside);
  const reason = `${cause.message}. It is in ${aside} now, and the next start makes a new member`;
  return new CliError({ code: "passing", reason });
}
