/** What a cluster for tests and the threads of its nodes send to each other. */

import type { Addresses, Leadership } from "@quorate/server";

import type { DiskState } from "./faulty-disk.ts";

/** Passed to a new thread. */
export interface NodePlan {
  /** Settings by the names of flags. */
  readonly flags: Readonly<Record<string, unknown>>;
  /** Those of the last run, which the node uses again. */
  readonly addresses: Addresses;
}

export type ToNode =
  | { readonly type: "locate"; readonly member: string; readonly addresses: Addresses }
  | { readonly type: "separate"; readonly members: readonly string[] }
  | { readonly type: "disk"; readonly state: DiskState }
  /** The node stands still while the 32-bit number in `gate` is 1. */
  | { readonly type: "pause"; readonly gate: SharedArrayBuffer };

export type FromNode =
  /** The node accepts other members. The ports of its services are missing still. */
  | { readonly type: "listening"; readonly addresses: Addresses }
  | { readonly type: "serving"; readonly addresses: Addresses; readonly isReplicated: boolean }
  | ({ readonly type: "leader" } & Leadership)
  /** The last request has taken effect. */
  | { readonly type: "done" }
  | { readonly type: "paused" }
  | { readonly type: "failed"; readonly reason: string };
