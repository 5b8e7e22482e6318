/** The invariants that clients of any replicated log rely on, and the coverage points (marks) that all logs share. */

import type { Invariant } from "@quorate/kernel";
import type { Mark } from "@quorate/lab";

/** Guarantees of every log to its clients, numbered as in protocols/consensus/PROTOCOL.md. */
export const CLIENT_INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "log-L2", sentence: "a proposal that was answered as committed is at that index" },
  { name: "log-L3", sentence: "a read sees every entry that was answered before the read was requested" },
  { name: "log-L4", sentence: "a proposal that was definitely rejected is never committed" },
];

export const CLIENT_MARKS: readonly Mark[] = [
  { name: "read", text: "a linearizable read is answered" },
  { name: "lease-read", text: "a read is answered under a lease" },
  { name: "transferred", text: "leadership is handed over" },
  { name: "outcome-unknown", text: "a client learns that the outcome of its proposal is unknown" },
  { name: "overloaded", text: "a proposal is rejected because too much data waits" },
  { name: "lost-writes", text: "a crash loses records that were not synced" },
];

/** The coverage points for runs in which disks lose sectors. */
export const DAMAGE_MARKS: readonly Mark[] = [
  { name: "sectors-lost", text: "a node starts without the content of some entries" },
  { name: "repaired", text: "a node receives entries again that its disk had lost" },
];
