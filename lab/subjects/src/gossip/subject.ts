/**
 * Describes gossip to the simulator. The nodes run Serf, and each starts with a snapshot that lists the other nodes.
 */

import {
  aliveMembers,
  gossipFormat,
  lan,
  plainWire,
  Serf,
  type SerfConfig,
  serfDefaults,
  type SerfVocabulary,
} from "@quorate/gossip";
import type { Cluster, Settings, Subject } from "@quorate/lab";

import { gossipBugs } from "./bugs.ts";
import { invariants, GossipWorkload, MARKS } from "./workload.ts";

export const gossip: Subject<SerfVocabulary, Serf> = {
  name: "gossip",
  version: 1,
  summary: "SWIM with Lifeguard, and Serf's events and intents on it",
  parameters: {
    nodes: { summary: "number of nodes", fallback: 5, min: 2, max: 1_000, swarm: [3, 5, 7] },
    suspicionMult: {
      summary: "suspicion timeout in probe intervals, times log n",
      fallback: 4,
      min: 2,
      max: 10,
      swarm: [2, 4],
    },
    gossipToTheDeadMs: {
      summary: "how long dead members receive gossip",
      fallback: 30_000,
      min: 0,
      max: 3_600_000,
      swarm: [1000, 30_000],
    },
    indirectChecks: { summary: "members that send indirect pings", fallback: 3, min: 0, max: 10, swarm: [0, 3] },
    joined: {
      summary: "1: all nodes are members from the start; 0: they have to find each other",
      fallback: 0,
      min: 0,
      max: 1,
    },
  },
  invariants,
  marks: MARKS,
  bugs: gossipBugs.map(({ bug }) => bug),
  format: gossipFormat,
  open,
};

function open(settings: Settings, bug: string | undefined): Cluster<SerfVocabulary, Serf> {
  const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
  const initialMembers = settings["joined"] === 1 ? aliveMembers(nodes) : undefined;
  const planted = gossipBugs.find((each) => each.bug.name === bug);
  const make = (config: SerfConfig) => planted?.make(config) ?? new Serf(config);
  return {
    nodes,
    // All but one node may be lost, because membership needs no quorum. Clocks only drive timeouts, so they may drift
    // and jump.
    tolerates: { lost: nodes.length - 1, driftPermille: 100, clockSteps: true, wipe: true },
    releases: 1,
    recoveryMs: 300_000,
    create(name) {
      const swim = lan({
        name,
        wire: plainWire,
        suspicionMult: settings["suspicionMult"]!,
        indirectChecks: settings["indirectChecks"]!,
        gossipToTheDeadMs: settings["gossipToTheDeadMs"]!,
        ...(initialMembers && { initialMembers }),
      });
      const serf = make(serfDefaults(swim, { snapshot: true, reconnectMs: 5000 }));
      if (initialMembers !== undefined) return serf;
      for (const peer of nodes) serf.recover({ type: "alive", name: peer, address: peer });
      return serf;
    },
    workload: (simulation) => new GossipWorkload(simulation, nodes),
  };
}
