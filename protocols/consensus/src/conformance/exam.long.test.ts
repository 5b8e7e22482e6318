/**
 * Mutation tests of the suite: variants of Raft with one planted bug each, named after the rule
 * that they break. Some scenario must find each bug within its seeds.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import type { InitialMembers } from "../membership/changes.ts";
import { leaderDefaults, type LeaderSettings } from "../leader/settings.ts";
import type { RaftVocabulary } from "../raft/messages.ts";
import { Raft } from "../raft/raft.ts";
import type { Replica } from "../replica/replica.ts";
import type { ReplicaVocabulary } from "../replica/messages.ts";
import { type Engine, type MakeSimulation } from "./index.ts";
import { conformance } from "./suite.ts";

type Ctx = Parameters<Raft["onIdle"]>[0];

/** raft-R16: commits entries that only the leader has. */
class CommitsWithoutQuorum extends Raft {
  protected override advanceCommitIndex(ctx: Ctx): void {
    this.commitTo(ctx, this.leadership!.durableIndex);
  }
}

/** raft-R32: answers reads without confirming that it still leads. */
class ReadsWithoutConfirmation extends Raft {
  override onRequest(...[ctx, id, request]: Parameters<Raft["onRequest"]>): void {
    if (request.type !== "read" || this.role !== "leader") {
      return super.onRequest(ctx, id, request);
    }
    ctx.reply(id, { type: "readable", index: this.commitIndex });
  }
}

/** raft-R10: keeps leading without a quorum. */
class LeadsWithoutQuorum extends Raft {
  protected override onQuorumTimeout(ctx: Ctx): void {
    ctx.setTimer("quorum", 500);
  }
}

/** raft-R28, raft-R30: never ends a joint change, never promotes a learner. */
class NeverEndsChanges extends Raft {
  protected override continueChange(): void {}
}

/** raft-R29: keeps leading after its removal. */
class LeadsAfterRemoval extends Raft {
  protected override handOver(): void {}
}

/** raft-R22: never offers snapshots to other nodes. */
class SendsNoSnapshots extends Raft {
  override onRequest(...[ctx, id, request]: Parameters<Raft["onRequest"]>): void {
    if (request.type !== "install") return super.onRequest(ctx, id, request);
    ctx.reply(id, this.rejected("stale", true));
  }
}

/** raft-R3: votes for any candidate. */
class VotesForAnyCandidate extends Raft {
  override onMessage(...[ctx, from, message]: Parameters<Raft["onMessage"]>): void {
    const asks = message.type === "requestVote";
    super.onMessage(ctx, from, asks ? { ...message, lastIndex: 2 ** 40, lastTerm: 2 ** 40 } : message);
  }
}

type Kind = new (config: LeaderSettings) => Raft;

/** Each planted bug, with the scenario that must find it. Running only that scenario saves time. */
const PLANTED: readonly (readonly [Kind, scenario: string])[] = [
  [CommitsWithoutQuorum, "crashes, partitions"],
  [ReadsWithoutConfirmation, "crashes, partitions"],
  [VotesForAnyCandidate, "crashes, partitions"],
  [SendsNoSnapshots, "snapshots during traffic"],
  [LeadsWithoutQuorum, "three nodes make progress"],
  [NeverEndsChanges, "an added voter"],
  [LeadsAfterRemoval, "membership changes under load"],
];

const simulate: MakeSimulation<RaftVocabulary> = (options) =>
  new Simulation<ReplicaVocabulary<RaftVocabulary, number>, Replica<RaftVocabulary, number>>(options);

for (const [Planted, title] of PLANTED) {
  const { name } = Planted;
  test(`the suite finds ${name}`, (t) => {
    const engine: Engine<RaftVocabulary> = {
      name,
      create: (_id, founding: InitialMembers) => new Planted(leaderDefaults(founding)),
      // Turn off the engine's invariants, so that the suite has to find the bug from the responses to clients alone.
      checker: () => ({ check: () => undefined }),
      recoveryMs: 10_000,
      needsLinks: "clique",
    };
    for (const scenario of conformance.filter((one) => one.name.startsWith(title))) {
      for (let seed = 1; seed <= scenario.seeds; seed++) {
        try {
          scenario.play(engine, simulate, seed);
        } catch (error) {
          return t.diagnostic(`seed ${seed} of "${scenario.name}": ${String(error)}`);
        }
      }
    }
    assert.fail("no scenario finds it");
  });
}
