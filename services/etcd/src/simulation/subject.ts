/** `quorate simulate etcd`: the production store and gateway, with clients of keys, watches, leases and a lock. */

import { serviceSubject, type Subject } from "@quorate/simulation";

import { BUGS } from "./bugs.ts";
import type { EtcdRun } from "./frames.ts";
import { EtcdWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject({
  name: "etcd",
  version: 1,
  summary: "the etcd service on Raft: transactions, watches, leases and locks",
  engine: "raft",
  checksSharedCopies: true,
  parameters: {
    clients: { summary: "number of clients", fallback: 3, min: 1, max: 20, swarm: [2, 3] },
    pauseMs: {
      summary: "minimum time between bursts of operations",
      fallback: 80,
      min: 0,
      max: 1000,
      swarm: [20, 80, 80, 150],
    },
    lockPercent: {
      summary: "share of operations on leases and the lock",
      fallback: 40,
      min: 0,
      max: 100,
      swarm: [10, 40, 90],
    },
  },
  guarantees: [
    {
      name: "linearizability",
      sentence: "a read, write or transaction takes effect atomically, at most once, between its call and its response",
    },
    {
      name: "snapshot-reads",
      sentence: "a serializable read, or one of an earlier revision, returns the state at one revision",
    },
    {
      name: "monotonic-reads",
      sentence:
        "a serializable read returns no older revision than its member has returned before, not even after a restart",
    },
    {
      name: "watches",
      sentence:
        "a watch receives all events up to the revision of each response, once and in order, unless it falls behind a compaction",
    },
    {
      name: "leases",
      sentence: "a lease lives for its TTL after an acknowledged renewal, and its keys end with it in one revision",
    },
    {
      name: "locks",
      sentence: "a lock has one holder, until that releases it or its lease ends, and fencing tokens increase",
    },
  ],
  marks: [
    { name: "retried", text: "a request with an unknown outcome is sent again" },
    { name: "conflict", text: "the comparison of a transaction fails" },
    { name: "resumed", text: "a watch resumes at a revision" },
    { name: "fragment", text: "events are sent in fragments" },
    { name: "compacted", text: "a watch falls behind a compaction" },
    { name: "expired", text: "a lease expires" },
    { name: "locked", text: "a client gets the lock" },
    { name: "fenced", text: "a write of a former holder is rejected" },
  ],
  bugs: BUGS,
  open: (run: EtcdRun) => new EtcdWorkload(run),
});
