/**
 * The scenarios, each of which is a mix of faults for a run. Some target one weakness. `swarm` selects a random mix for
 * each seed (swarm testing, Groce et al. 2012), because faults mask each other: with every kind at once, a run rarely
 * reaches interesting states.
 */

import type { Random } from "@quorate/kernel";

import { FullDisks, LastCopies, LostSectors, DiskRollbacks, DiskStalls } from "../nemesis/disks.ts";
import type { Nemesis } from "../nemesis/nemesis.ts";
import { Clogs, CutNewLeaders, LeaderAndFollower, PartialPartitions, Partitions } from "../nemesis/network.ts";
import {
  Crashes,
  CrashStalledCandidate,
  CrashUnsynced,
  Damage,
  DisturbElections,
  ClockJumps,
  Pauses,
  ByzantineMember,
  Upgrades,
} from "../nemesis/processes.ts";
import { NO_FAULTS, type Conditions } from "../simulator/conditions.ts";
import type { Cluster, Subject } from "../subject.ts";

/** The network conditions, faults and durations that a scenario chooses for one simulation. */
export interface Plan {
  readonly conditions: Conditions;
  readonly nemeses: readonly Nemesis[];
  /** Duration of the faults. */
  readonly safetyMs: number;
  /** Mean interval between client operations; undefined without clients. */
  readonly thinkMs: number | undefined;
  /**
   * The time at which a run of this scenario ends, unless the run sets its own end. If neither is set, the run ends
   * once the cluster has recovered from the faults.
   */
  readonly untilMs?: number;
}

export interface Scenario {
  readonly name: string;
  readonly summary: string;
  /**
   * Whether the scenario only suits replicated logs. A protocol counts as one if it defines {@link
   * Subject.placeholderOf}.
   */
  readonly isForLogs?: true;
  /** Whether the scenario runs only when it is requested by name. A seed never selects it. */
  readonly isManual?: true;
  plan(random: Random, cluster: Cluster): Plan;
}

/** Returns fault-free conditions with random latencies for the network and the disks. */
function ordinary(random: Random): Conditions {
  return { ...NO_FAULTS, latencyMs: [1, 2 + random.below(20)], syncMs: [1, 1 + random.below(20)] };
}

function aimed(name: string, summary: string, nemesis: (random: Random) => readonly Nemesis[]): Scenario {
  return {
    name,
    summary,
    plan(random, { tolerates }) {
      const conditions = {
        ...ordinary(random),
        lossPermille: random.chance(1, 3) ? random.below(100) : 0,
        driftPermille: random.chance(1, 2) ? tolerates.driftPermille : 0,
      };
      return { conditions, nemeses: nemesis(random), safetyMs: 15_000, thinkMs: 5 + random.below(40) };
    },
  };
}

const swarm: Scenario = {
  name: "swarm",
  summary: "a different mix of faults for each seed",
  plan(random, cluster) {
    return {
      conditions: swarmConditions(random, cluster),
      nemeses: swarmNemeses(random, cluster),
      safetyMs: 5_000 + random.below(15_000),
      thinkMs: 1 + random.below(random.chance(1, 2) ? 20 : 200),
    };
  },
};

function swarmConditions(random: Random, { tolerates }: Cluster): Conditions {
  const on = (): boolean => random.chance(1, 3);
  const slow = on();
  return {
    latencyMs: slow ? [random.below(30), 30 + random.below(300)] : [1, 1 + random.below(20)],
    latencyShape: random.chance(1, 2) ? "exponential" : "uniform",
    linkSpreadMs: on() ? random.below(100) : 0,
    lossPermille: on() ? random.below(300) : 0,
    duplicatePermille: on() ? random.below(500) : 0,
    clogPermille: on() ? random.below(20) : 0,
    clogMs: random.below(3_000),
    capacity: on() ? 2 + random.below(18) : 0,
    bytesPerMs: 0,
    syncMs: on() ? [1, 1 + random.below(100)] : [0, random.below(5)],
    stallPermille: on() ? random.below(50) : 0,
    stallMs: random.below(1_500),
    lostCheckpointPermille: on() ? random.below(500) : 0,
    tornWrites: random.chance(1, 2),
    hints: random.chance(1, 2),
    driftPermille: on() ? tolerates.driftPermille : 0,
    clockOffsetMs: on() ? 1 + random.below(1_000_000) : 0,
  };
}

function swarmNemeses(random: Random, { tolerates, releases }: Cluster): readonly Nemesis[] {
  const nemeses: Nemesis[] = [];
  const maybe = (chance: number, make: () => Nemesis): void => {
    if (random.chance(chance, 12)) nemeses.push(make());
  };
  maybe(6, () => new Crashes(200 + random.below(2_000)));
  maybe(6, () => new Partitions(100 + random.below(2_000)));
  maybe(2, () => new CrashUnsynced());
  maybe(2, () => new Pauses());
  maybe(2, () => new DiskStalls());
  maybe(2, () => new Clogs());
  maybe(1, () => new LeaderAndFollower());
  maybe(1, () => new CutNewLeaders());
  maybe(1, () => new PartialPartitions());
  maybe(1, () => new CrashStalledCandidate());
  maybe(1, () => new FullDisks());
  if (tolerates.lost > 0) maybe(2, () => new Damage());
  if (tolerates.clockSteps) maybe(2, () => new ClockJumps());
  if (releases > 1) maybe(3, () => new Upgrades());
  return nemeses;
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: "calm",
    summary: "no faults",
    plan: (random) => ({ conditions: ordinary(random), nemeses: [], safetyMs: 10_000, thinkMs: 1 + random.below(20) }),
  },
  swarm,
  aimed("crash-unsynced", "nodes crash with unsynced records", () => [new CrashUnsynced()]),
  aimed("leader-and-follower", "a leader is isolated with one follower, then one of them crashes", () => [
    new LeaderAndFollower(),
  ]),
  aimed("cut-new-leaders", "every new leader is isolated at once", (random) =>
    random.chance(1, 2) ? [new CutNewLeaders()] : [new CutNewLeaders(), new CrashUnsynced()],
  ),
  aimed("pause-lease-holder", "a node with a lease is paused or isolated", (random) =>
    random.chance(1, 2) ? [new Pauses()] : [new Pauses(), new Partitions(800)],
  ),
  aimed("disturbed-elections", "elections are repeated, and nodes restart during them", () => [new DisturbElections()]),
  aimed("stalled-candidate", "a node with a slow disk campaigns and crashes", () => [new CrashStalledCandidate()]),
  aimed("partial-partitions", "a leader cannot reach one follower, which all others reach", () => [
    new PartialPartitions(),
  ]),
  aimed("slow-disks", "disks stall, most often the leader's", () => [new DiskStalls()]),
  {
    ...aimed("lost-sectors", "disks lose sectors, including those with the last copies but one", (random) =>
      random.chance(1, 2)
        ? [new LastCopies()]
        : [new LostSectors(), new Crashes(1_000), ...(random.chance(1, 2) ? [new Partitions(600)] : [])],
    ),
    isForLogs: true,
  },
  {
    ...aimed(
      "old-copies",
      "a disk is restored from an older copy, and its node connects to members without the lost entries",
      () => [new DiskRollbacks()],
    ),
    isForLogs: true,
  },
  {
    ...aimed("hostile-member", "a member sends arbitrary messages, and no other may stop", () => [
      new ByzantineMember(),
      new Crashes(3_000),
    ]),
    isForLogs: true,
  },
  {
    name: "slow-links",
    summary: "messages wait for links of little bandwidth, while nodes crash and are cut off",
    isForLogs: true,
    plan: (random) => ({
      conditions: { ...ordinary(random), bytesPerMs: 50 + random.below(200) },
      nemeses: [new Crashes(2_000), new Partitions(2_000)],
      safetyMs: 15_000,
      thinkMs: 5 + random.below(40),
    }),
  },
  aimed("partitions", "the network is partitioned in various shapes", () => [new Partitions(600)]),
  manual("manual", "messages take 10 to 25 ms", { latencyMs: [10, 25], syncMs: [2, 8] }),
  // The lab's guided stories use this scenario, because its fixed latency makes messages that are sent together also
  // arrive together.
  manual("steady", "every message takes 20 ms", { latencyMs: [20, 20], syncMs: [4, 4] }),
];

/**
 * The scenarios that suit every protocol. A seed picks from these if no scenario is given. {@link special} returns
 * those that suit only some protocols.
 */
export const COMMON: readonly Scenario[] = SCENARIOS.filter(({ isForLogs, isManual }) => {
  return isForLogs !== true && isManual !== true;
});

/** Returns the scenarios beyond {@link COMMON} that suit this protocol. */
export function special(subject: Subject): readonly Scenario[] {
  return subject.placeholderOf === undefined ? [] : SCENARIOS.filter(({ isForLogs }) => isForLogs === true);
}

export function scenarioNamed(name: string): Scenario | undefined {
  return SCENARIOS.find((scenario) => scenario.name === name);
}

/** Creates a scenario without random faults or clients, in which only the run's listed actions happen. */
function manual(name: string, timing: string, delays: Pick<Conditions, "latencyMs" | "syncMs">): Scenario {
  return {
    name,
    summary: `only the faults and operations that the run lists; ${timing}`,
    isManual: true,
    plan: () => ({
      conditions: { ...NO_FAULTS, ...delays },
      nemeses: [],
      safetyMs: Infinity,
      thinkMs: undefined,
      untilMs: 10_000,
    }),
  };
}
