/** Planted bugs for the replica. Each is a subclass of the production class with one change. */

import { Replica, type ReplicaRequest } from "@quorate/consensus";
import type { RaftVocabulary } from "@quorate/consensus/raft";
import type { Context, NodeId, RequestId } from "@quorate/kernel";
import { type Bug, ForwardingContext } from "@quorate/lab";

import type { JournalReplica, JournalVocabulary } from "./workload.ts";

type Ctx = Context<JournalVocabulary>;

export interface ReplicaMutant {
  readonly bug: Bug;
  readonly Replica: new (...args: ConstructorParameters<typeof Replica<RaftVocabulary, number>>) => JournalReplica;
  /** The first software release that has the bug. By default, all releases have it. */
  readonly release?: number;
}

/**
 * Planted bug: does not begin a new incarnation when it restarts. Batches from before and after a restart therefore get
 * the same numbers.
 */
class RepeatsItsIncarnation extends Replica<RaftVocabulary, number> {
  override recover(record: JournalVocabulary["Record"]): void {
    if (record.type !== "boot") super.recover(record);
  }
}

class ReadsAtOnce extends Replica<RaftVocabulary, number> {
  override onRequest(ctx: Ctx, id: RequestId, request: ReplicaRequest): void {
    if (request.type !== "read") super.onRequest(ctx, id, request);
    else ctx.replyEagerly(id, { type: "readable", index: this.applied });
  }
}

/** Planted bug: accepts responses to reads that it sent before its last restart (etcd #20418). */
class AcceptsOldResponses extends Replica<RaftVocabulary, number> {
  override onMessage(ctx: Ctx, from: NodeId, message: JournalVocabulary["Message"]): void {
    const { incarnation } = this;
    super.onMessage(ctx, from, message.type === "readAt" ? { ...message, incarnation } : message);
  }
}

/** Planted bug: writes checkpoints that lack the log entries after the checkpointed state. */
class CheckpointsWithoutLog extends Replica<RaftVocabulary, number> {
  override onIdle(ctx: Ctx): void {
    super.onIdle(new ShortCheckpoints(ctx));
  }

  override onRequest(ctx: Ctx, id: RequestId, request: ReplicaRequest): void {
    super.onRequest(new ShortCheckpoints(ctx), id, request);
  }
}

class ShortCheckpoints extends ForwardingContext<JournalVocabulary> {
  override checkpoint(records: Iterable<JournalVocabulary["Record"]>): void {
    super.checkpoint([...records].filter((r) => r.type !== "log" || r.record.type !== "entries"));
  }
}

/** Planted bug: skips the entries on its disk, as if it could not read the format of an earlier release. */
class SkipsOldEntries extends Replica<RaftVocabulary, number> {
  override recover(record: JournalVocabulary["Record"]): void {
    if (record.type !== "log" || record.record.type !== "entries") super.recover(record);
  }
}

export const replicaBugs: readonly ReplicaMutant[] = [
  {
    bug: {
      name: "repeats-its-incarnation",
      sentence: "batches are numbered within an incarnation, and each start has a new one (replica-S2)",
      breaks: ["replica-S1", "log-L2", "liveness", "stops"],
      scenarios: ["disturbed-elections", "crash-unsynced", "swarm"],
    },
    Replica: RepeatsItsIncarnation,
  },
  {
    bug: {
      name: "reads-at-once",
      sentence: "a read waits until the state machine has applied the index that a quorum confirmed (§8)",
      breaks: ["replica-S4"],
      scenarios: ["calm"],
    },
    Replica: ReadsAtOnce,
  },
  {
    bug: {
      name: "response-of-an-earlier-incarnation",
      sentence: "the index for a read of an earlier incarnation may be too low (scenario duplicate-read-context)",
      breaks: ["replica-S4"],
      scenarios: ["crash-unsynced", "swarm"],
    },
    Replica: AcceptsOldResponses,
  },
  {
    bug: {
      name: "checkpoint-without-its-log",
      sentence: "a checkpoint replaces all persisted records, so it must contain all of the state (kernel K7)",
      breaks: ["replica-S1", "log-L2", "raft-I4", "raft-I6", "stops"],
      scenarios: ["crash-unsynced", "swarm"],
    },
    Replica: CheckpointsWithoutLog,
  },
  {
    bug: {
      name: "upgrade-loses-the-log",
      sentence: "a later release recovers what an earlier one has persisted (kernel K7)",
      breaks: ["replica-S1", "log-L2", "replica-S4", "raft-I4", "raft-I6", "liveness", "stops"],
      settings: { releases: 2 },
      scenarios: ["swarm"],
    },
    Replica: SkipsOldEntries,
    release: 1,
  },
];
