/**
 * The transaction manager for `quorate simulate transactions`. The ledger, its group, the coordinator, recovery and the
 * steps of a commit are the production classes. The databases with their drivers, the key space and HTTP are models.
 */

import type { Ledger } from "@quorate/commit/ledger";
import { serviceSubject, type Subject } from "@quorate/simulation";

import { BUGS } from "./bugs.ts";
import { GUARANTEES } from "./checker.ts";
import type { Down, Up } from "./messages.ts";
import { TransactionWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject<Ledger, Up, Down>({
  name: "transactions",
  version: 1,
  summary: "the transaction manager, with databases that lose replies, crash and fail over",
  engine: "raft",
  parameters: {
    pauseMs: {
      summary: "longest time between two bursts of transactions",
      fallback: 600,
      min: 1,
      max: 5000,
      swarm: [600, 2500, 2500, 2500],
    },
    asynchronous: {
      summary: "1: a fail-over loses acknowledged writes of a database, which the cluster must report",
      fallback: 0,
      min: 0,
      max: 1,
      swarm: [0, 0, 0, 1],
    },
    cluster: {
      summary: "0: databases decide, and each node is a copy of the application that runs recovery",
      fallback: 1,
      min: 0,
      max: 1,
      swarm: [0, 1, 1],
    },
  },
  guarantees: GUARANTEES,
  marks: [
    { name: "committed", text: "a client receives a commit" },
    { name: "aborted", text: "a prepared transaction is aborted" },
    { name: "unknown", text: "a commit ends with an unknown outcome" },
    { name: "repeated", text: "an idempotency key is refused" },
    { name: "forgotten", text: "an outcome is no longer stored" },
    { name: "lost-reply", text: "a request to a participant or its reply is lost" },
    { name: "fail-over", text: "a standby takes over without the last writes" },
    { name: "late-attempt", text: "a second coordinator prepares a committed transaction" },
    { name: "recovery-committed", text: "recovery commits a branch" },
    { name: "recovery-aborted", text: "recovery rolls a branch back" },
    { name: "heuristic", text: "recovery reports a lost commit" },
    { name: "copy-recovered", text: "a copy of the application ends a branch, without a cluster" },
    { name: "abandoned", text: "recovery sees that a deciding session has ended without a commit" },
    { name: "undecidable", text: "recovery reports a branch whose outcome it cannot find out" },
    { name: "swept", text: "old marker rows are removed" },
  ],
  bugs: BUGS,
  open: (run) => new TransactionWorkload(run),
});
