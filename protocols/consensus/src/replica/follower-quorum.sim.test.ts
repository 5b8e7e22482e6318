import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import type { virtualLog } from "../engines.ts";
import { ENGINE_NAMES, type Envelope, SimulatedGroup } from "../simulated-group.fixture.ts";
import { Member, runGroup, type RunOptions } from "./follower-quorum.fixture.ts";
import { type CountedLog, FollowerQuorum } from "./follower-quorum.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 6);
const ONE_WAY_MS = 10;
const FIVE = ["a", "b", "c", "d", "e"];

/** Returns how many times a write and a read at a member cross the network. */
function hopsAt(group: SimulatedGroup, node: NodeId) {
  const hops = (isDone: () => boolean) => {
    const start = group.simulation.now;
    while (!isDone()) group.simulation.step();
    const took = group.simulation.now - start;
    group.simulation.runFor(200);
    return Math.floor(took / ONE_WAY_MS);
  };
  const write = group.write(node);
  const writeHops = hops(() => write.isExecuted);
  const read = group.read(node, "linearizable");
  return { write: writeHops, read: hops(() => read.length !== undefined) };
}

for (const engine of ENGINE_NAMES) {
  const latencyMs = [ONE_WAY_MS, ONE_WAY_MS] as const;

  test(`${engine}: each of three members answers in one round trip`, () => {
    const group = new SimulatedGroup(engine, { latencyMs });
    for (const node of group.nodes) assert.deepEqual(hopsAt(group, node), { write: 2, read: 2 }, node);
  });

  test(`${engine}: a follower commits in one round trip what the leader submits for it`, () => {
    const group = new SimulatedGroup(engine, { latencyMs });
    const { leader, simulation } = group;
    for (const at of group.nodes.filter((node) => node !== leader)) {
      simulation.runFor(500);
      const before = group.at(at).applied;
      simulation.request(leader, { type: "waiting", at });
      group.write(leader);
      simulation.runFor(2 * ONE_WAY_MS - 1);
      assert.equal(group.at(at).applied, before + 1, at);
    }
  });

  test(`${engine}: among five, a third member answers the follower directly`, () => {
    const group = new SimulatedGroup(engine, { latencyMs, nodes: FIVE });
    for (const node of FIVE) {
      assert.deepEqual(hopsAt(group, node), { write: node === group.leader ? 2 : 3, read: 2 }, node);
    }
  });

  test(`${engine}: among five, a follower soon asks another member if the third one is down`, () => {
    for (const down of FIVE) {
      const group = new SimulatedGroup(engine, { latencyMs, nodes: FIVE });
      if (down === group.leader) continue;
      group.simulation.crash(down);
      const node = FIVE.find((each) => each !== down && each !== group.leader)!;
      const reads = [1, 2, 3, 4].map(() => hopsAt(group, node).read);
      assert.ok(Math.max(...reads) <= 4 && reads.at(-1) === 2, `${reads.join()} without ${down}`);
    }
  });

  test(`${engine}: reads go on while a write waits for the leader's disk`, () => {
    const group = new SimulatedGroup(engine, { latencyMs });
    const { leader, simulation } = group;
    const [follower, down] = group.nodes.filter((node) => node !== leader);
    simulation.crash(down!);
    simulation.stall(leader);
    const write = group.write(follower!);
    simulation.runFor(50);
    const reads = [leader, follower!].map((node) => group.read(node, "linearizable"));
    simulation.runFor(200);
    assert.deepEqual([write.isExecuted, ...reads.map(({ length }) => length)], [false, 0, 0]);
  });

  test(`${engine}: a follower's reads do not wait for the leader's large writes`, () => {
    const group = new SimulatedGroup(engine, { latencyMs, bytesPerMs: 1000 });
    const follower = group.nodes.find((node) => node !== group.leader)!;
    group.read(follower, "linearizable");
    group.simulation.runFor(30);
    const write = group.write(group.leader, 1_000_000);
    group.simulation.runFor(20);
    const read = group.read(follower, "linearizable");
    group.simulation.runFor(50);
    assert.deepEqual([write.isExecuted, read.length], [false, 0]);
  });

  test(`${engine}: a member's word from before a restart serves no read`, () => {
    const group = new SimulatedGroup(engine, { latencyMs });
    const { leader, simulation } = group;
    const follower = group.nodes.find((node) => node !== leader)!;
    const vouches: Envelope[] = [];
    group.loses = (from, to, message) => {
      const envelope = { from, to, message } as Envelope;
      if (envelope.message.type === "vouch") vouches.push(envelope);
      return false;
    };
    for (let n = 0; n < 20; n++) hopsAt(group, follower);
    simulation.crash(follower);
    simulation.start(follower);
    simulation.runFor(3000);
    group.loses = (_from, to) => to === follower;
    const write = group.write(leader);
    while (!write.isExecuted) simulation.step();
    const read = group.read(follower, "linearizable");
    simulation.runFor(1);
    group.replays = vouches;
    simulation.runFor(50);
    assert.deepEqual([group.replays, read.length], [[], undefined]);
  });

  test(`${engine}: among five, three followers commit nothing that the leader has not announced`, () => {
    const group = new SimulatedGroup(engine, { latencyMs, nodes: FIVE });
    const { leader, simulation } = group;
    const [to = "", ...others] = FIVE.filter((node) => node !== leader);
    simulation.stall(leader);
    const write = group.write(to);
    simulation.runFor(ONE_WAY_MS + 1);
    group.loses = (_from, node) => node === leader;
    simulation.runFor(100);
    const { view = "", heldIndex: index, commitIndex } = group.at(to).log;
    assert.ok(index > commitIndex);
    group.replays = others.map((from) => ({ from, to, message: { type: "synced", view, index } }));
    simulation.runFor(150);
    assert.deepEqual([group.replays, write.isExecuted], [[], false]);
  });

  test(`${engine}: no member has a view while a change of members is not committed`, () => {
    const group = new SimulatedGroup(engine, { latencyMs });
    const { leader, simulation } = group;
    group.loses = (_from, to) => to === leader;
    const changes = [{ type: "add", as: "learner", node: "d" }] as const;
    simulation.request(leader, { type: "reconfigure", changes, basedOn: undefined });
    simulation.runFor(200);
    // A follower of Multi-Paxos learns of the change only when it is chosen, and the leader no longer shares its view.
    for (const node of engine === "paxos" ? [leader] : group.nodes)
      assert.equal(group.at(node).log.view, undefined, node);
  });

  test(`${engine}: with lease reads, followers take the ordinary path`, () => {
    const group = new SimulatedGroup(engine, { latencyMs, log: { leaseReads: true } });
    const follower = group.nodes.find((node) => node !== group.leader)!;
    assert.deepEqual(hopsAt(group, follower), { write: 4, read: 4 });
  });

  test(`${engine}: reads are linearizable and no write is lost, in ${SEEDS} runs (QUORATE_SEEDS=${SEEDS})`, () => {
    let early = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const options = { engine, seed, voters: seed % 3 === 0 ? 5 : 3, hasOldMember: seed % 5 === 0 };
      const outcome = runGroup(options);
      assert.equal(outcome.problem, undefined, JSON.stringify(options));
      early += outcome.early;
    }
    assert.ok(early > 0, "some follower has answered before its leader knew");
  });
}

test("zab: in a new session with the same leader, a follower has no view until it has the leader's history", () => {
  const group = new SimulatedGroup("zab");
  const { simulation, leader } = group;
  const follower = group.nodes.find((node) => node !== leader)!;
  const { log } = (group.at(follower).log as ReturnType<typeof virtualLog>).logs[0]!;
  const isBroadcasting = () => Reflect.get(log, "phase") === "broadcast";
  // Only pings and their answers pass, so the follower's session has to end.
  group.loses = (_from, to, message) => to === follower && !JSON.stringify(message).includes('"ping"');
  group.write(follower);
  for (let ms = 0; ms < 5000 && isBroadcasting(); ms++) simulation.runFor(1);
  assert.deepEqual([isBroadcasting(), log.leader, log.view], [false, leader, undefined]);
  group.loses = () => false;
  simulation.runFor(3000);
  assert.notEqual(log.view, undefined);
});

function withQuorum(Quorum: typeof FollowerQuorum): typeof Member {
  return class extends Member {
    protected override readonly quorum = new Quorum();
  };
}

class AnnouncesBeforeSync extends FollowerQuorum {
  override report(...[ctx, ...rest]: Parameters<FollowerQuorum["report"]>): void {
    super.report(ctx, ...rest);
    this.announce(ctx, Number.MAX_SAFE_INTEGER);
  }
}

class CountsOlderTerms extends Member {
  constructor(...[log, ...rest]: ConstructorParameters<typeof Member>) {
    super(Object.defineProperty(log, "heldIndex", { get: () => log.knownIndex }), ...rest);
  }
}

class ReadsBelowAnnounced extends Member {
  protected override get announced(): number {
    return 0;
  }
}

class VouchesBelowAnnounced extends FollowerQuorum {
  protected override readIndex({ commitIndex }: CountedLog): number {
    return commitIndex;
  }
}

class ForgetsAnnouncedWithoutView extends Member {
  protected override get announced(): number {
    return this.log.view === undefined ? 0 : super.announced;
  }
}

class AnyTwoMembers extends FollowerQuorum {
  protected override isQuorum(log: CountedLog, holds: (node: NodeId) => boolean): boolean {
    const { voters, learners } = log.configuration;
    return [...voters, ...learners].filter(holds).length > voters.length >> 1;
  }
}

class LearnerVouches extends withQuorum(AnyTwoMembers) {
  constructor(...[log, ...rest]: ConstructorParameters<typeof Member>) {
    const get = () => {
      const { role, term, leader, configurationIndex } = log;
      if (role !== "learner" || leader === undefined) return Reflect.get(Object.getPrototypeOf(log), "view", log);
      return `1/${term}/${leader}/${configurationIndex}`;
    };
    super(Object.defineProperty(log, "view", { get }), ...rest);
  }
}

class ServesLaterReads extends FollowerQuorum {
  override takeConfirmed(log: CountedLog) {
    const confirmed = super.takeConfirmed(log);
    return confirmed && { ...confirmed, round: Infinity };
  }
}

/** Each planted bug, with what it must be found as. */
const BUGS: readonly (readonly [string, "stale read" | "lost write", Partial<RunOptions>])[] = [
  [
    "counts a leader that has not synced",
    "lost write",
    { Member: withQuorum(AnnouncesBeforeSync), only: "loseUnsynced" },
  ],
  ["counts an entry of an older term", "lost write", { Member: CountsOlderTerms }],
  ["the leader reads below an announced entry", "stale read", { Member: ReadsBelowAnnounced }],
  ["a follower reads below an announced entry", "stale read", { Member: withQuorum(VouchesBelowAnnounced) }],
  [
    "the ordinary path forgets the announced entries",
    "stale read",
    { Member: ForgetsAnnouncedWithoutView, only: "leaveView" },
  ],
  ["a learner vouches", "stale read", { Member: LearnerVouches, only: "depose" }],
  ["a member that has lost its disk vouches", "stale read", { engine: "zab", reusesDiskIds: true, only: "depose" }],
  ["a request serves a read that is newer", "stale read", { Member: withQuorum(ServesLaterReads) }],
];

for (const [name, kind, options] of BUGS) {
  test(`the simulator finds a planted bug: ${name}`, (t) => {
    const isFound = (seed: number) =>
      runGroup({ engine: "raft", voters: 3, seed, ...options }).problem?.startsWith(kind);
    const seed = Array.from({ length: 100 }, (_, i) => i + 1).find(isFound);
    assert.ok(seed !== undefined, "it is not found");
    t.diagnostic(`seed ${seed}`);
    const { Member: _, reusesDiskIds: __, ...correct } = options;
    assert.equal(runGroup({ engine: "raft", voters: 3, seed, ...correct }).problem, undefined, "without the bug");
  });
}
