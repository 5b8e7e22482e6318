/** The code in this package's README. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { conformance, type Engine } from "./conformance/index.ts";
import { leaderDefaults } from "./leader/settings.ts";
import type { RaftVocabulary } from "./raft/messages.ts";
import { Raft } from "./raft/raft.ts";
import { REPLICA_DEFAULTS } from "./replica/config.ts";
import { Journal } from "./replica/journal.ts";
import { Replica } from "./replica/replica.ts";
import type { ReplicaVocabulary } from "./replica/messages.ts";

type JournalVocabulary = ReplicaVocabulary<RaftVocabulary, number>;
type JournalReplica = Replica<RaftVocabulary, number>;

test("a cluster grows by one member", () => {
  // region: cluster
  const founders = { voters: ["a", "b", "c"] };
  const cluster = new Simulation<JournalVocabulary, JournalReplica>({
    seed: 1,
    nodes: ["a", "b", "c", "d"],
    create: (id) => {
      const raft = new Raft(leaderDefaults(id === "d" ? { voters: [] } : founders));
      return new Replica(raft, new Journal(), REPLICA_DEFAULTS);
    },
  });
  cluster.runFor(2000);
  const leader = cluster.process("a")?.leader ?? "a";

  // A fourth node receives the log, catches up, and becomes a voter.
  const changes = [{ type: "add", node: "d", as: "voter" }] as const;
  cluster.request(leader, { type: "reconfigure", changes, basedOn: undefined }, (answer) => {
    assert.equal(answer.type, "reconfigured");
  });
  cluster.runFor(2000);
  assert.deepEqual(cluster.process("d")?.log.configuration.voters, ["a", "b", "c", "d"]);
  // endregion
});

test("an engine passes the conformance suite", () => {
  // region: suite
  const raft: Engine<RaftVocabulary> = {
    name: "Raft",
    create: (_id, founding) => new Raft(leaderDefaults(founding)),
    checker: () => ({ check: () => undefined }),
    recoveryMs: 10_000,
    needsLinks: "clique",
  };
  for (const scenario of conformance.slice(0, 1)) {
    scenario.play(raft, (options) => new Simulation<JournalVocabulary, JournalReplica>(options), 1);
  }
  // endregion
});
