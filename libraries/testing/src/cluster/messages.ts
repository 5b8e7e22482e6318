/** The messages between a test cluster and its nodes' threads. */

import type { QuorateErrorCode } from "@quorate/calls";
import type { Addresses, Leadership } from "@quorate/server";

import type { DiskState } from "./faulty-disk.ts";

/** The configuration that is passed to a node's new thread. */
export interface NodePlan {
  /** The node's settings, by flag name. */
  readonly flags: Readonly<Record<string, unknown>>;
  /** The addresses from the node's previous run, which it reuses. */
  readonly addresses: Addresses;
}

/**
 * The class or the code of a node's error. It is sent separately, because an error loses both on its way to another
 * thread.
 */
export type Failure = "TypeError" | "RangeError" | QuorateErrorCode;

export type ToNode =
  | { readonly type: "locate"; readonly member: string; readonly addresses: Addresses }
  | { readonly type: "separate"; readonly members: readonly string[] }
  | { readonly type: "disk"; readonly state: DiskState }
  /** Blocks the node for as long as the 32-bit number in `gate` is 1. */
  | { readonly type: "pause"; readonly gate: SharedArrayBuffer };

export type FromNode =
  /** The node accepts connections from other members. Its services' ports are not open yet. */
  | { readonly type: "listening"; readonly addresses: Addresses }
  | { readonly type: "serving"; readonly addresses: Addresses; readonly isReplicated: boolean }
  | ({ readonly type: "leader" } & Leadership)
  /** The last request has taken effect. */
  | { readonly type: "done" }
  | { readonly type: "paused" }
  | { readonly type: "failed"; readonly reason: string; readonly kind: Failure };
