/** Conformance scenarios that change the membership while clients write and faults occur. */

import type { NodeId } from "@quorate/kernel";

import type { MembershipChange } from "../membership/changes.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import { members } from "../membership/quorum.ts";
import type { Scenario } from "./scenario.ts";
import { randomFaults, TestCluster } from "./test-cluster.ts";
import { expect } from "./engine.ts";

const FOUNDERS: readonly NodeId[] = ["a", "b", "c"];
const EVERYONE: readonly NodeId[] = [...FOUNDERS, "d", "e", "f"];

/** A random change, which may be invalid. */
function anyChange<L extends LogVocabulary>(cluster: TestCluster<L>): readonly MembershipChange[] {
  const { random } = cluster.simulation;
  const node = cluster.anyNode();
  const other = cluster.anyNode();
  const { voters, removed } = cluster.configuration;
  // Remove at most three of the six nodes, so that enough remain for the rest of the run.
  if (random.chance(1, 4) && removed.length < 3) return [{ type: "remove", node }];
  switch (random.below(6)) {
    case 0:
    case 1:
      return [{ type: "add", node, as: random.chance(2, 3) ? "voter" : "learner" }];
    case 2:
      return [{ type: "promote", node }];
    case 3:
      return voters.length > 2 ? [{ type: "demote", node }] : [{ type: "promote", node }];
    case 4:
      return [{ type: "describe", node, priority: 1 + random.below(3) }];
    default:
      return removed.length < 3
        ? [
            { type: "promote", node },
            { type: "demote", node: other },
          ]
        : [{ type: "promote", node }];
  }
}

const underLoad: Scenario = {
  name: "membership changes under load and faults violate no invariant",
  seeds: 20,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, {
      seed,
      nodes: EVERYONE,
      founders: FOUNDERS,
      conditions: randomFaults(seed),
      replica: seed % 3 === 0 ? { checkpointBytes: 400, keepBytes: 1 } : {},
    });
    const { random } = cluster.simulation;
    for (let i = 0; i < 250; i++) {
      const node = cluster.anyNode(members(cluster.configuration));
      if (random.chance(1, 3)) cluster.read(node, "linearizable");
      else cluster.write(node);
      if (random.chance(1, 5)) {
        const to = cluster.leader ?? node;
        cluster.ask(to, { type: "reconfigure", changes: anyChange(cluster), basedOn: undefined });
      }
      if (seed % 4 !== 0) cluster.injectFault();
      cluster.run(random.below(80));
    }
    cluster.checkFinalState();
  },
};

const grown: Scenario = {
  name: "an added voter catches up, is promoted automatically, and counts",
  seeds: 3,
  play(engine, makeSimulation, seed) {
    const setting = { seed, nodes: EVERYONE, founders: ["a"] };
    const replica = seed % 2 === 0 ? { checkpointBytes: 200, keepBytes: 1 } : {};
    const cluster = new TestCluster(engine, makeSimulation, { ...setting, replica });
    for (let i = 0; i < 20; i++) {
      cluster.write("a");
      cluster.run(20);
    }
    for (const node of ["b", "c"]) {
      const changes = [{ type: "add", node, as: "voter", address: `${node}:1` } as const];
      cluster.requestUntil({ type: "reconfigure", changes, basedOn: undefined }, (response) => {
        return response.type === "reconfigured" || isAlreadySo(response);
      });
      cluster.until(`${node} votes`, 10 * engine.recoveryMs, () => {
        return cluster.configuration.voters.includes(node);
      });
    }
    cluster.run(engine.recoveryMs);
    cluster.simulation.crash(cluster.leader ?? "a");
    const asked = cluster.write(cluster.up.find((id) => FOUNDERS.includes(id))!);
    cluster.until("the others commit without it", 4 * engine.recoveryMs, () => {
      return asked.response !== undefined;
    });
    cluster.checkFinalState();
  },
};

const leaderLeaves: Scenario = {
  name: "a leader that is removed transfers leadership and leaves",
  seeds: 4,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: FOUNDERS });
    cluster.write("a");
    cluster.until("a leader is found", engine.recoveryMs, () => cluster.leader !== undefined);
    cluster.run(engine.recoveryMs);
    const node = cluster.leader!;
    const changes = [{ type: "remove", node } as const];
    cluster.requestUntil({ type: "reconfigure", changes, basedOn: undefined }, (response) => {
      return response.type === "reconfigured" || isAlreadySo(response);
    });
    cluster.until("another node leads", engine.recoveryMs, () => {
      return cluster.leader !== undefined && cluster.leader !== node;
    });
    cluster.run(2 * engine.recoveryMs);
    const term = cluster.simulation.process(cluster.leader!)!.log.term;
    cluster.run(5 * engine.recoveryMs);
    expect(
      cluster.simulation.process(cluster.leader!)!.log.term === term,
      "a removed member does not disturb the others",
    );
    cluster.checkFinalState();
  },
};

const replaced: Scenario = {
  name: "all voters are replaced at once",
  seeds: 4,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: EVERYONE, founders: FOUNDERS });
    const newcomers = ["d", "e", "f"];
    const add = newcomers.map((node) => ({ type: "add", node, as: "learner" }) as const);
    const done = (response: { readonly type: string }) => {
      return response.type === "reconfigured" || isAlreadySo(response);
    };
    cluster.requestUntil({ type: "reconfigure", changes: add, basedOn: undefined }, done);
    for (let i = 0; i < 20; i++) {
      cluster.write(cluster.anyNode(FOUNDERS));
      cluster.run(20);
    }
    const changes = [{ type: "replace", voters: newcomers } as const];
    cluster.requestUntil({ type: "reconfigure", changes, basedOn: undefined }, done);
    cluster.until("one of the new members leads", 4 * engine.recoveryMs, () => {
      const { leader } = cluster;
      return leader !== undefined && newcomers.includes(leader);
    });
    for (const node of FOUNDERS) if (cluster.up.includes(node)) cluster.simulation.crash(node);
    const asked = cluster.write("d");
    cluster.until("the new members commit alone", 4 * engine.recoveryMs, () => {
      return asked.response?.type === "executed";
    });
    cluster.checkFinalState();
  },
};

const refusals: Scenario = {
  name: "an invalid change is rejected with the reason",
  seeds: 1,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: FOUNDERS });
    cluster.until("a leader is found", engine.recoveryMs, () => cluster.leader !== undefined);
    cluster.run(engine.recoveryMs);
    const leader = cluster.leader!;
    const before = JSON.stringify(cluster.configuration);
    const refused = (change: MembershipChange, problem: string, basedOn?: number) => {
      const asked = cluster.ask(leader, { type: "reconfigure", changes: [change], basedOn });
      cluster.run(engine.recoveryMs);
      const { response } = asked;
      const found = response?.type === "changeRefused" ? response.problem : response?.type;
      expect(found === problem, `${change.type} is refused as ${problem}, not ${found}`);
    };
    refused({ type: "add", node: "a", as: "voter" }, "alreadyMember");
    refused({ type: "remove", node: "z" }, "unknownMember");
    refused({ type: "promote", node: "a" }, "wrongRole");
    refused({ type: "replace", voters: [] }, "noVoters");
    refused({ type: "remove", node: "a" }, "outdated", 1_000_000);
    const follower = FOUNDERS.find((id) => id !== leader)!;
    const changes = [{ type: "add", node: "a", as: "learner" } as const];
    const asked = cluster.ask(follower, { type: "reconfigure", changes, basedOn: undefined });
    cluster.run(engine.recoveryMs);
    expect(asked.response?.type === "changeRefused", "a follower forwards the leader's answer");
    expect(JSON.stringify(cluster.configuration) === before, "a rejected change has no effect");
    cluster.checkFinalState();
  },
};

const preferred: Scenario = {
  name: "leadership moves to the member of the highest priority, and away from a slow one",
  seeds: 3,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: FOUNDERS });
    const changes = [{ type: "describe", node: "b", priority: 5 } as const];
    cluster.requestUntil({ type: "reconfigure", changes, basedOn: undefined }, (response) => {
      return response.type === "reconfigured" || isAlreadySo(response);
    });
    cluster.until("b leads", 10 * engine.recoveryMs, () => cluster.leader === "b");
    cluster.ask("b", { type: "health", slow: true });
    cluster.until("b transfers leadership while it is slow", 10 * engine.recoveryMs, () => {
      return cluster.leader !== undefined && cluster.leader !== "b";
    });
    cluster.run(2 * engine.recoveryMs);
    cluster.ask("b", { type: "health", slow: false });
    cluster.until("b leads again", 20 * engine.recoveryMs, () => cluster.leader === "b");
    cluster.checkFinalState();
  },
};

/**
 * Whether a membership change was refused because it is already in effect. That means that an earlier attempt
 * succeeded, although its response never arrived.
 */
function isAlreadySo(response: { readonly type: string; readonly problem?: string }): boolean {
  if (response.type !== "changeRefused") return false;
  return response.problem === "alreadyMember" || response.problem === "unknownMember";
}

export const memberScenarios: readonly Scenario[] = [underLoad, grown, leaderLeaves, replaced, refusals, preferred];
