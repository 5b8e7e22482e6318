/**
 * Liveness under partial partitions (Howard & Abraham 2020, after the outage of Cloudflare's etcd;
 * OmniPaxos §2): while some links are permanently broken, the cluster must make progress if that is
 * possible, and after the repair all nodes must.
 */

import type { NodeId } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Scenario } from "./scenario.ts";
import { TestCluster } from "./test-cluster.ts";
import type { Engine, MakeSimulation } from "./engine.ts";

type Link = readonly [from: NodeId, to: NodeId];

/** Returns the links between all pairs of nodes, in both directions. */
function linksOf(nodes: readonly NodeId[]): readonly Link[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to] as const));
}

/** Tests one partial partition: starts a cluster, cuts the links in `broken`, and checks its progress. */
function playGraph<L extends LogVocabulary>(
  engine: Engine<L>,
  makeSimulation: MakeSimulation<L>,
  { seed, nodes, broken }: { seed: number; nodes: readonly NodeId[]; broken: readonly Link[] },
): void {
  const cluster = new TestCluster(engine, makeSimulation, { seed, nodes });
  cluster.write(nodes[0]!);
  cluster.until("a leader is found", engine.recoveryMs, () => cluster.leader !== undefined);
  cluster.run(engine.recoveryMs);
  for (const [from, to] of broken) cluster.simulation.sever(from, to);
  // Enough time for leaders to notice the failure, and for further elections.
  cluster.run(4 * engine.recoveryMs);
  if (canDecide(engine, nodes, broken)) {
    const asked = nodes.map((node) => cluster.write(node));
    const what = `a majority commits although ${broken.map((link) => link.join(">")).join(" ")} fail`;
    cluster.until(what, 6 * engine.recoveryMs, () => {
      const served = asked.filter(({ response }) => response?.type === "executed");
      return served.length >= majorityOf(nodes);
    });
  }
  cluster.checkFinalState();
}

function majorityOf(nodes: readonly NodeId[]): number {
  return (nodes.length >> 1) + 1;
}

/** Whether the remaining links are enough for progress with this engine. */
function canDecide<L extends LogVocabulary>(
  { needsLinks }: Engine<L>,
  nodes: readonly NodeId[],
  broken: readonly Link[],
): boolean {
  const cut = new Set(broken.flatMap(([from, to]) => [`${from} ${to}`, `${to} ${from}`]));
  const reaches = (a: NodeId, b: NodeId) => a === b || !cut.has(`${a} ${b}`);
  const majority = majorityOf(nodes);
  if (needsLinks === "star") {
    return nodes.some((hub) => nodes.filter((node) => reaches(hub, node)).length >= majority);
  }
  for (let bits = 0; bits < 1 << nodes.length; bits++) {
    const group = nodes.filter((_, i) => (bits >> i) & 1);
    if (group.length < majority) continue;
    if (group.every((a) => group.every((b) => reaches(a, b)))) return true;
  }
  return false;
}

const three: Scenario = {
  name: "three nodes make progress with any broken links for which that is possible",
  seeds: 2,
  play(engine, makeSimulation, seed) {
    const nodes = ["a", "b", "c"];
    const links = linksOf(nodes);
    // An odd and an even seed together try every set of broken links.
    for (let bits = 2 - (seed % 2); bits < 1 << links.length; bits += 2) {
      const broken = links.filter((_, i) => (bits >> i) & 1);
      playGraph(engine, makeSimulation, { seed: seed * 64 + bits, nodes, broken });
    }
  },
};

const five: Scenario = {
  name: "five nodes make progress with broken links for which that is possible",
  seeds: 30,
  play(engine, makeSimulation, seed) {
    const nodes = ["a", "b", "c", "d", "e"];
    // The seed picks the broken links. Most fail in both directions, and a few in only one.
    let state = seed * 2_654_435_761;
    const draw = (of: number) => {
      state = (state * 1_103_515_245 + 12_345) % 2_147_483_648;
      return Math.floor(state / 65_536) % of;
    };
    const broken = linksOf(nodes).filter(([from, to]) => {
      return from < to ? draw(5) < 2 : draw(12) === 0;
    });
    const both = broken.flatMap(([from, to]): readonly Link[] =>
      draw(6) === 0
        ? [[from, to]]
        : [
            [from, to],
            [to, from],
          ],
    );
    playGraph(engine, makeSimulation, { seed, nodes, broken: both });
  },
};

export const graphScenarios: readonly Scenario[] = [three, five];
