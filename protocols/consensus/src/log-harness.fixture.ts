/** The three engines without replicas, in virtual time. */

import assert from "node:assert/strict";

import type { NodeId } from "@quorate/kernel";
import type { Simulation } from "@quorate/lab";

import type { LogVocabulary, OrderedLog } from "./log/ordered-log.ts";
import { multiPaxosDefaults } from "./paxos/multi/config.ts";
import { MultiPaxos } from "./paxos/multi/multi-paxos.ts";
import { leaderDefaults } from "./leader/settings.ts";
import { Raft } from "./raft/raft.ts";
import { zabDefaults } from "./zab/config.ts";
import { Zab } from "./zab/zab.ts";

export type Logs = Simulation<LogVocabulary, OrderedLog<LogVocabulary>>;

/** Creates a node of each engine. */
export const logs: Readonly<Record<string, (voters: readonly NodeId[]) => OrderedLog<LogVocabulary>>> = {
  Raft: (voters) => new Raft(leaderDefaults({ voters })),
  "Multi-Paxos": (voters) => new MultiPaxos(multiPaxosDefaults({ voters })),
  Zab: (voters) => new Zab(zabDefaults({ voters })),
};

/** The leader among `nodes`. */
export function leaderOf(simulation: Logs, nodes: readonly NodeId[]): NodeId {
  const found = nodes.find((node) => simulation.process(node)?.role === "leader");
  assert.ok(found, "there is a leader");
  return found;
}
