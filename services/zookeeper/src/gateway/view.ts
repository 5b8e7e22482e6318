/** The state of a server for operators' commands and metrics. */

import type { Address } from "@quorate/net";

import type { ZooKeeperStore } from "../state/store.ts";
import type { Connection } from "./connection.ts";
import type { Elections } from "./elections.ts";
import type { ObserverTraffic } from "./observer-traffic.ts";
import type { Trace } from "./trace.ts";
import type { ServerTraffic } from "./traffic.ts";
import type { Watches } from "./watches.ts";

/** The ZooKeeper release whose protocol and output this service follows. Tools parse this string. */
export const VERSION = "3.9.3-quorate, built on 2026-12-19 00:00 UTC";

type Mode = "leader" | "follower" | "observer" | "standalone" | "read-only";

/** The role of this server. */
export interface Role {
  readonly mode: Mode;
  /** The leader's name in the group. */
  readonly leader: string | undefined;
  /** Number of servers with a vote. */
  readonly voters: number;
  /** On the leader, the number of other voters that have answered it recently. It is 0 on all other servers. */
  readonly followers: number;
  /**
   * Number of servers that have answered this leader recently, and will get a vote once they have caught up. Permanent
   * non-voters are in `observers` instead.
   */
  readonly joining: number;
  /** Names of the non-voting servers that have answered this leader recently and will stay without a vote. */
  readonly observers: readonly string[];
}

/** Counters of the write-ahead log. */
export interface LogCounts {
  readonly syncs: number;
  readonly syncMs: number;
  readonly checkpoints: number;
  readonly checkpointMs: number;
}

/** Settings as `conf` prints them, in this order. */
export type Configuration = Readonly<Record<string, string | number>>;

export interface ServerView {
  /** This server's name in the group. */
  readonly name: string;
  /** Address of this server's first client port. */
  readonly clientAddress: Address;
  readonly store: ZooKeeperStore;
  readonly watches: Watches;
  readonly traffic: ServerTraffic;
  readonly clients: ReadonlySet<Connection>;
  readonly localSessions: number;
  /** Connections that were refused because of a limit. */
  readonly refused: number;
  /** Connections that were closed because they sent no handshake in time. */
  readonly expired: number;
  readonly sentSnapshots: number;
  readonly elections: Elections;
  readonly trace: Trace;
  readonly log: LogCounts | undefined;
  readonly openFilesLimit: number;
  readonly role: Role;
  /** Whether there is a leader, or clients can read without one. */
  readonly isServing: boolean;
  /** Milliseconds since the server began to listen. */
  readonly uptimeMs: number;
  readonly observers: ObserverTraffic;
  readonly configuration: Configuration;
}

export function outstanding({ clients }: ServerView): number {
  let count = 0;
  for (const client of clients) count += client.queued;
  return count;
}

/** The node count as ZooKeeper reports it, which counts the root twice. */
export function nodeCount({ store }: ServerView): number {
  return store.tree.size + 1;
}

/** Rounds to four decimal places, as ZooKeeper does for averages. */
export function round(value: number): number {
  return Math.round(value * 10_000) / 10_000;
}

/**
 * Formats an average as Java does, always with a decimal point, because monitoring tools infer a field's type from its
 * text.
 */
export function decimal(value: number): string {
  return Number.isInteger(round(value)) ? value.toFixed(1) : `${round(value)}`;
}
