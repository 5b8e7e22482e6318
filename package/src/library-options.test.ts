/** Checks that the libraries report a caller's mistakes as docs/reference/conventions.md says. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as chains from "./blockchain.ts";
import { HybridClock, LamportClock, noDisk, VectorClock } from "./clocks.ts";
import { PaxosCommit, ThreePhaseCommit, TwoPhaseCommit } from "./commit.ts";
import { MultiPaxos, multiPaxosDefaults, Raft, raftDefaults, Synod, Zab, zabDefaults } from "./consensus.ts";
import { counter, Doc, list, load, Replica, save, SharedText, UndoManager } from "./crdt.ts";
import { lan, plainWire, Plumtree, Serf, serfDefaults, Swim, wan } from "./gossip.ts";
import * as lab from "./lab.ts";

class Idle {
  onStart() {}
  onMessage() {}
}

const voters = ["a"];
const create = () => new Idle();
const simulation = { seed: 1, nodes: voters, create };
const model = { nodes: voters, create, network: "bag" } as const;
const identity = { name: "a", wire: plainWire };
const first = { timestamp: 0, payload: new Uint8Array() };
const genesis = chains.authorityGenesis(chains.fakeCrypto, voters, first);
const chain = { crypto: chains.fakeCrypto, genesis, peers: [] };
const difficulty = { blockMs: 1000, periodBlocks: 10, limitBits: 0x2000ffff };
const mining = { ...chain, work: () => 0n, difficulty };
const object = {
  name: "",
  initial: 0,
  apply: () => 0,
  hash: () => 0,
  equal: () => true,
  traits: () => ({ effect: "", readOnly: true }),
};

/** Each call passes `more` as part of its options, or of nested ones. */
const CALLS: readonly ((more: object) => unknown)[] = [
  (more) => new lab.Simulation({ ...simulation, ...more }),
  (more) => lab.check({ ...model, ...more }),
  (more) => lab.check({ ...model, budgets: more }),
  (more) => lab.check({ ...model, symmetry: { nodes: voters, ...more } }),
  (more) => lab.check(model, more),
  (more) => lab.defineProtocol({ create, ...more }),
  (more) => lab.defineProtocol({ create, tolerates: more }),
  (more) => lab.defineProtocol({ create, check: more }),
  ...[lab.judge, lab.judgeSequential, lab.judgeSessions, lab.judgeIsolation].flatMap((judge) => [
    (more: object) => judge([], more),
    (more: object) => judge([], { limits: more }),
  ]),
  (more) => lab.judgeCalls(object, [], more),
  (more) => new Doc({ client: 1, ...more }),
  (more) => load(save(new Doc({ client: 1 })), { client: 2, ...more }),
  (more) => new UndoManager(new Doc({ client: 1 }), more),
  (more) => new Replica(counter, "a", more),
  (more) => new HybridClock("a", more),
  (more) => lan({ ...identity, ...more }),
  (more) => wan({ ...identity, ...more }),
  (more) => serfDefaults(lan(identity), more),
  (more) => new Swim({ ...lan(identity), ...more }),
  (more) => new Serf({ ...serfDefaults(lan(identity)), ...more }),
  (more) => new Plumtree(more),
  (more) => new Plumtree({ view: more }),
  (more) => new TwoPhaseCommit(more),
  (more) => new ThreePhaseCommit(more),
  (more) => new PaxosCommit({ acceptors: voters, ...more }),
  (more) => chains.authorityGenesis(chains.fakeCrypto, voters, { ...first, ...more }),
  (more) => new chains.ProofOfAuthority({ ...chain, ...more }),
  (more) =>
    new chains.ProofOfStake({
      ...chain,
      genesis: chains.stakeGenesis(chains.fakeCrypto, [{ address: "a", power: 1 }], first),
      ...more,
    }),
  (more) =>
    new chains.ProofOfWork({
      ...mining,
      genesis: chains.workGenesis(chains.fakeCrypto, difficulty.limitBits, first),
      difficulty: { ...difficulty, ...more },
    }),
  (more) => raftDefaults({ voters, ...more }),
  (more) => new Raft({ ...raftDefaults({ voters }), ...more }),
  (more) => new Zab({ ...zabDefaults({ voters }), ...more }),
  (more) => new MultiPaxos({ ...multiPaxosDefaults({ voters }), ...more }),
  (more) => new Synod({ acceptors: voters, retryMs: 100, ...more }),
];

test("each library rejects an unknown option", () => {
  for (const call of CALLS) {
    call({});
    assert.throws(() => call({ colour: 1 }), { name: "TypeError", message: /colour is not an option/ }, String(call));
  }
});

test("an option that is undefined keeps its default", () => {
  // The cast is needed because our compiler settings, unlike most users', tell `undefined` from a missing property.
  const unset = (name: string) => ({ [name]: undefined }) as object;
  assert.equal(wan({ ...identity, ...unset("probeIntervalMs") }).probeIntervalMs, 5000);
  assert.equal(new HybridClock("a", unset("reserveMs")).options.reserveMs, 1000);
  assert.doesNotThrow(() => new TwoPhaseCommit(unset("voteMs")));
  assert.doesNotThrow(() => new lab.Simulation({ ...simulation, ...unset("latencyMs") }));
});

test("a caller's other mistakes are a TypeError or a RangeError", () => {
  const running = new lab.Simulation(simulation);
  const mistakes: readonly (readonly [ErrorConstructor, () => unknown])[] = [
    [RangeError, () => new lab.Simulation({ ...simulation, lossPermille: 0.1 })],
    [RangeError, () => new lab.Simulation({ ...simulation, latencyMs: [5, 1] })],
    [RangeError, () => running.crash("b")],
    [RangeError, () => running.add("a")],
    [RangeError, () => running.runFor(-1)],
    [TypeError, () => running.start("a")],
    [RangeError, () => lab.check({ ...model, network: "fifo" as never })],
    [TypeError, () => lab.check({ ...model, create: () => ({ onStart() {}, onMessage() {} }) })],
    [RangeError, () => lab.defineProtocol({ create, nodes: 0 })],
    [TypeError, () => new Replica(counter, "")],
    [TypeError, () => new Replica(counter, "a").root.increment()],
    [RangeError, () => new Replica(counter, "a").mutate((count) => count.increment(0.5))],
    [RangeError, () => new Replica(list(counter), "a").mutate((counts) => counts.remove(0))],
    [TypeError, () => new UndoManager(new Doc({ client: 1 }), { mergeMs: 100 })],
    [RangeError, () => new HybridClock("a").tick(-1, noDisk)],
    [RangeError, () => new TwoPhaseCommit({ presumption: "aborted" as never })],
    [RangeError, () => new chains.ProofOfAuthority({ ...chain, periodMs: 1500 })],
    [TypeError, () => new lab.Simulation({ ...simulation, seed: NaN })],
    [TypeError, () => new lab.Simulation({ ...simulation, down: "false" as never })],
    [TypeError, () => running.runFor("5" as never)],
    [TypeError, () => running.runUntil("5" as never)],
    [TypeError, () => running.jump("a", "5" as never)],
    [TypeError, () => running.clog("a", "5" as never)],
    [TypeError, () => running.partition(["a"], "one" as never)],
    [TypeError, () => new Replica(counter, "a", { gaps: "x" as never })],
    [RangeError, () => new Replica(counter, "a", { aheadMs: -1 })],
    [TypeError, () => new Replica({} as never, "a")],
    [TypeError, () => new Doc({ client: 1, collects: "false" as never })],
    [TypeError, () => new UndoManager(new Doc({ client: 1 }), { maxSteps: "5" as never })],
    [TypeError, () => new VectorClock(undefined as never)],
    [TypeError, () => new VectorClock("a", { b: 1 } as never)],
    [TypeError, () => new LamportClock("")],
    [TypeError, () => new LamportClock("a", "5" as never)],
    [TypeError, () => new HybridClock(undefined as never)],
    [TypeError, () => new Synod({ acceptors: voters } as never)],
    [TypeError, () => new Synod({ retryMs: 100 } as never)],
    [TypeError, () => raftDefaults({} as never)],
    [TypeError, () => new Raft({ ...raftDefaults({ voters }), leaseReads: "false" as never })],
    [TypeError, () => new Swim({ ...lan(identity), pushPullMs: "5" as never })],
    [TypeError, () => new Serf({ ...serfDefaults(lan(identity)), reapMs: undefined as never })],
    [TypeError, () => new TwoPhaseCommit({ cooperative: "false" as never })],
  ];
  for (const [kind, mistake] of mistakes) assert.throws(mistake, kind, String(mistake));
});

test("a call that takes no options rejects an options argument", () => {
  const [running, replica, doc] = [new lab.Simulation(simulation), new Replica(counter, "a"), new Doc({ client: 1 })];
  const more = { wipe: true } as never;
  const calls: readonly (() => unknown)[] = [
    ...(["crash", "start", "pause", "stall"] as const).map((fault) => () => running[fault]("a", more)),
    () => running.sever("a", "a", more),
    () => replica.sync(create, more),
    () => replica.observe(create, more),
    () => doc.onUpdate(create, more),
    () => doc.root("a", SharedText).observe(create, more),
    () => doc.root("a", SharedText).observeDeep(create, more),
  ];
  for (const call of calls) assert.throws(call, /TypeError: this call takes no options/, String(call));
});
