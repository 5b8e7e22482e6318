/** A new cluster replaces one that is lost. These functions check that premise: they ask the members of the old one. */

import net from "node:net";

import { netOptions, parseAddress } from "@quorate/net";
import type { KnownMember, SavedGroup } from "@quorate/server";
import { fetchStatus, type NodeReport, type RequestOptions } from "@quorate/server/client";

import { counted } from "../terminal/units.ts";

/** Timeout for the status of a member, and for the test of its port for peers. */
const STATUS_MS = 1500;

/** The members that still run. */
export interface Running {
  readonly reports: readonly NodeReport[];
  /** Those that listen for peers, but give no status: a firewall or TLS prevents it, or they are paused. */
  readonly silent: readonly KnownMember[];
}

export async function askMembers(
  members: readonly KnownMember[],
  tls: RequestOptions["tls"],
): Promise<Running> {
  const asked = members.map(({ http }) => fetchStatus(http, { timeoutMs: STATUS_MS, tls }));
  const results = await Promise.all(asked);
  return {
    reports: results.flatMap((result) => (result.type === "report" ? [result.report] : [])),
    silent: await listening(members.filter((_, at) => results[at]!.type !== "report")),
  };
}

/** The members with an open port for peers. */
export async function listening(members: readonly KnownMember[]): Promise<readonly KnownMember[]> {
  const listens = await Promise.all(members.map(isListening));
  return members.filter((_, at) => listens[at]);
}

/** Why the old cluster may accept writes that the new one would not have; undefined if it cannot. */
export function stillWorks({ reports, silent }: Running): string | undefined {
  const serving = reports.filter(({ groups }) => groups.some(({ leader }) => leader !== null));
  if (serving.length > 0) return `a cluster with a leader runs on ${namesOf(serving)}`;
  if (silent.length === 0) return undefined;
  return `a cluster with a leader may run on ${silent.map(({ name, peer }) => `${name}=${peer}`).join(",")}`;
}

/** The committed entries that running members have beyond these positions; undefined if there are none. */
export function laterEntries(
  reports: readonly NodeReport[],
  groups: readonly Pick<SavedGroup, "name" | "index">[],
): string | undefined {
  const theirs = reports.flatMap((report) => report.groups);
  const lost = groups.flatMap(({ name, index }) => {
    const commits = theirs.filter((each) => each.name === name).map((each) => each.commitIndex);
    const count = Math.max(...commits) - index;
    return count > 0 ? [`${counted(count, "later entry", "later entries")} of ${name}`] : [];
  });
  return lost.length === 0 ? undefined : lost.join(", ");
}

export function namesOf(reports: readonly NodeReport[]): string {
  return reports.map(({ name }) => name).join(" and ");
}

/** A member waits for the handshake. A proxy in front of a stopped member accepts the connection, too, but closes it. */
function isListening({ peer }: KnownMember): Promise<boolean> {
  const address = parseAddress(peer);
  if (address === undefined || address.port === 0) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = net.connect({ ...netOptions(address), timeout: STATUS_MS }).resume();
    socket.on("timeout", () => {
      resolve(!socket.connecting);
      socket.destroy();
    });
    socket.on("error", () => {}).on("close", () => resolve(false));
  });
}
