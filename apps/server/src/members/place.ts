/** The place of a node in an existing cluster, which it gets before it starts. */

import fs from "node:fs";
import path from "node:path";

import { HostError } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

import { PEER } from "../ports.ts";
import { withKept } from "../settings/kept-settings.ts";
import { type CompleteSettings, joined } from "../settings/node-settings.ts";
import { memberRequestTls } from "../tls.ts";
import { join, type JoinOptions } from "./join.ts";
import { type WaitOptions } from "./persist.ts";
import { rejoin } from "./rejoin.ts";

/** Timeout for a member's answer. */
const ASK_MS = 1500;

/**
 * The settings with which a node starts. With `join` or `rejoin`, waits until the cluster has accepted it.
 * @returns Undefined if the signal aborts before.
 * @throws ServerError if the cluster can never accept the node
 */
export async function findPlace(
  given: CompleteSettings,
  waiting: WaitOptions,
): Promise<CompleteSettings | undefined> {
  const { join: contacts, portOf } = given;
  const requests: Omit<JoinOptions, "self"> = {
    contacts,
    request: {
      timeoutMs: ASK_MS,
      tls: memberRequestTls(given),
      tokenFile: given.operatorTokenFile,
    },
    ...waiting,
  };
  const hasNoData = given.rejoin && !fs.existsSync(given.dataDir);
  const settings = hasNoData ? await withFormerPlace(given, requests) : given;
  if (settings?.membership !== "joining") return settings;
  const { name, host } = settings;
  const cluster = await join({ self: { name, host, port: portOf(PEER) }, ...requests });
  if (cluster === undefined) return undefined;
  return {
    ...withKept(joined(settings, cluster), cluster.kept, "the cluster"),
    joinedCluster: cluster,
  };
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

/** If the other members reject the data of a stopped node with `rejoin`, sets it aside, so that the next start makes a new member. */
export function withoutLostData(settings: CompleteSettings, error: unknown): unknown {
  if (!settings.rejoin) return error;
  const { dataDir } = settings;
  const cause = error instanceof ServerError ? error.cause : error;
  if (!(cause instanceof HostError) || cause.data.code !== "refused" || !cause.data.isDataLost) {
    return error;
  }
  const aside = `${dataDir}.lost-${Date.now()}`;
  fs.renameSync(dataDir, aside);
  const reason = `${cause.message}. Its data was moved to ${aside}, and the next start will join as a new member`;
  return new ServerError({ code: "passing", reason });
}
