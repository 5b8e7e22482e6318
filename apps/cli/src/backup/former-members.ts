/**
 * `restore` and `recover` assume that the old cluster is lost. These functions check that assumption by contacting its
 * members.
 */

import net from "node:net";

import { netOptions, parseAddress } from "@quorate/net";
import type { KnownMember, SavedGroup } from "@quorate/server";
import { fetchStatus, type NodeReport, type RequestOptions } from "@quorate/server/client";

import { counted } from "../terminal/units.ts";

/** Timeout for a member's status request, and for the probe of its peer port. */
const STATUS_MS = 1500;

/** The members of the old cluster that are still running. */
export interface Running {
  readonly reports: readonly NodeReport[];
  /**
   * Members that accept connections on their peer port but do not answer a status request. They may be paused, or a
   * firewall or TLS may block the request.
   */
  readonly silent: readonly KnownMember[];
}

export async function askMembers(members: readonly KnownMember[], tls: RequestOptions["tls"]): Promise<Running> {
  const asked = members.map(({ http }) => fetchStatus(http, { timeoutMs: STATUS_MS, tls }));
  const results = await Promise.all(asked);
  return {
    reports: results.flatMap((result) => (result.type === "report" ? [result.report] : [])),
    silent: await listening(members.filter((_, at) => results[at]!.type !== "report")),
  };
}

/** Returns the members whose peer port is open. */
export async function listening(members: readonly KnownMember[]): Promise<readonly KnownMember[]> {
  const listens = await Promise.all(members.map(isListening));
  return members.filter((_, at) => listens[at]);
}

/**
 * Explains why the old cluster may still accept writes, which the new cluster would miss. Returns undefined if it
 * cannot accept any.
 */
export function splitBrainRisk({ reports, silent }: Running): string | undefined {
  const serving = reports.filter(({ groups }) => groups.some(({ leader }) => leader !== null));
  if (serving.length > 0) return `a cluster with a leader runs on ${namesOf(serving)}`;
  if (silent.length === 0) return undefined;
  return `a cluster with a leader may run on ${silent.map(({ name, peer }) => `${name}=${peer}`).join(",")}`;
}

/**
 * Describes how many committed log entries the new cluster would lose, by comparing the old cluster's running members
 * with the saved data. Each group's `index` is its last saved entry. Returns undefined if nothing would be lost.
 */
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

/**
 * Probes a member's peer port. Connecting is not enough, because a proxy in front of a stopped member also accepts the
 * connection. The proxy then closes it, while a real member keeps it open and waits for the handshake.
 */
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
