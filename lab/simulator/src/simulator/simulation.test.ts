import assert from "node:assert/strict";
import { test } from "node:test";

import type { Context, NodeId, Process, RequestId, VocabularyOf } from "@quorate/kernel";

import { Clock } from "./clock.ts";
import { SeededChoices } from "./choices.ts";
import type { SimulationOptions } from "./options.ts";
import { Simulation } from "./simulation.ts";
import { NO_FAULTS } from "./conditions.ts";

type TestVocabulary = VocabularyOf<{
  Message: number;
  Timer: "tick";
  Record: number;
  Request: number;
  Response: number;
  Output: number;
}>;

/** Persists each request, and answers and broadcasts it once it is durable. */
class Scribe implements Process<TestVocabulary> {
  readonly written: number[] = [];
  readonly heard: (readonly [from: NodeId, message: number, now: number])[] = [];
  ticks: number[] = [];
  private readonly peers: readonly NodeId[];

  constructor(peers: readonly NodeId[]) {
    this.peers = Object.freeze([...peers]);
  }

  recover(record: number): void {
    this.written.push(record);
  }

  onStart(ctx: Context<TestVocabulary>): void {
    ctx.setTimer("tick", 100);
  }

  onTimer(ctx: Context<TestVocabulary>): void {
    this.ticks.push(ctx.now);
    ctx.setTimer("tick", 100);
  }

  onRequest(ctx: Context<TestVocabulary>, id: RequestId, request: number): void {
    this.written.push(request);
    ctx.persist(request);
    ctx.reply(id, request);
    for (const peer of this.peers) ctx.sendEagerly(peer, request);
  }

  onMessage(ctx: Context<TestVocabulary>, from: NodeId, message: number): void {
    this.heard.push([from, message, ctx.now]);
  }
}

const NODES = ["a", "b", "c"];

function open(options: Partial<SimulationOptions<TestVocabulary, Scribe>> = {}): Simulation<TestVocabulary, Scribe> {
  return new Simulation<TestVocabulary, Scribe>({
    seed: 1,
    nodes: NODES,
    create: (id) => new Scribe(NODES.filter((other) => other !== id)),
    syncMs: [5, 5],
    latencyMs: [3, 3],
    ...options,
  });
}

function heard(simulation: Simulation<TestVocabulary, Scribe>, node: NodeId): readonly number[] {
  return simulation.process(node)!.heard.map(([, message]) => message);
}

test("a node with a stalled disk does not answer until the stall ends", () => {
  const simulation = open();
  const answers: number[] = [];
  simulation.stall("a");
  simulation.request("a", 1, (value) => answers.push(value));
  simulation.runFor(1_000);
  assert.deepEqual(answers, []);
  assert.equal(simulation.unsynced("a"), 1);
  simulation.release("a");
  simulation.runFor(10);
  assert.deepEqual(answers, [1]);
});

test("a write that was in progress when the disk stalled completes after the stall", () => {
  const simulation = open();
  const answers: number[] = [];
  simulation.request("a", 1, (value) => answers.push(value));
  simulation.runFor(1);
  simulation.stall("a");
  simulation.runFor(100);
  assert.deepEqual(answers, []);
  simulation.release("a");
  simulation.runFor(0);
  assert.deepEqual(answers, [1]);
});

test("a full disk stops its node at the next write, and held effects are dropped", () => {
  const simulation = open();
  simulation.fill("a");
  simulation.request("a", 1, () => assert.fail("answered"));
  simulation.runFor(100);
  assert.equal(simulation.isUp("a"), false);
  simulation.free("a");
  simulation.start("a");
  assert.deepEqual(simulation.process("a")?.written, []);
});

test("a node with a damaged disk does not start until the disk is wiped", () => {
  const simulation = open();
  simulation.request("a", 1, () => {});
  simulation.runFor(100);
  simulation.crash("a");
  simulation.damage("a");
  simulation.start("a");
  assert.equal(simulation.isUp("a"), false);
  simulation.wipe("a");
  simulation.start("a");
  assert.deepEqual(simulation.process("a")?.written, []);
});

test("a torn write leaves a prefix of the unsynced records", () => {
  const kept = new Set<number>();
  for (let seed = 1; seed <= 40; seed++) {
    const simulation = open({ seed, tornWrites: true });
    for (let i = 1; i <= 3; i++) simulation.request("a", i, () => {});
    simulation.runFor(1);
    simulation.crash("a");
    simulation.start("a");
    const { written } = simulation.process("a")!;
    assert.deepEqual(written, [1, 2, 3].slice(0, written.length));
    kept.add(written.length);
  }
  assert.deepEqual(
    [...kept].toSorted((a, b) => a - b),
    [0, 1, 2, 3],
  );
});

test("a paused node receives all events later, in order, and its timers are late", () => {
  const simulation = open();
  simulation.runFor(50);
  simulation.pause("b");
  for (let i = 1; i <= 3; i++) {
    simulation.request("a", i, () => {});
    simulation.runFor(10);
  }
  simulation.runFor(300);
  assert.deepEqual(heard(simulation, "b"), []);
  simulation.resume("b");
  simulation.runFor(0);
  assert.deepEqual(heard(simulation, "b"), [1, 2, 3]);
  assert.deepEqual(simulation.process("b")?.ticks, [380]);
});

test("a one-way partition lets messages through the other way", () => {
  const simulation = open();
  simulation.partition(["a"], "out");
  simulation.request("a", 1, () => {});
  simulation.request("b", 2, () => {});
  simulation.runFor(20);
  assert.deepEqual(heard(simulation, "a"), [2]);
  assert.deepEqual(heard(simulation, "b"), []);
  simulation.heal();
  simulation.partition(["a"], "in");
  simulation.request("a", 3, () => {});
  simulation.request("b", 4, () => {});
  simulation.runFor(20);
  assert.deepEqual(heard(simulation, "a"), [2]);
  assert.deepEqual(heard(simulation, "b"), [3]);
  assert.deepEqual(heard(simulation, "c"), [2, 3, 4]);
});

test("a single cut link can be repaired", () => {
  const simulation = open();
  simulation.sever("a", "b");
  simulation.sever("a", "c");
  simulation.mend("a", "b");
  simulation.request("a", 1, () => {});
  simulation.runFor(20);
  assert.deepEqual([heard(simulation, "b"), heard(simulation, "c")], [[1], []]);
});

test("messages on a delayed link arrive after the delay", () => {
  const simulation = open();
  simulation.clog("b", 200);
  simulation.request("a", 1, () => {});
  simulation.runFor(199);
  assert.deepEqual(heard(simulation, "b"), []);
  simulation.runFor(1);
  assert.deepEqual(simulation.process("b")?.heard, [["a", 1, 200]]);
});

test("messages beyond the capacity of a link are lost", () => {
  const simulation = open({ capacity: 2 });
  for (let i = 1; i <= 5; i++) simulation.request("a", i, () => {});
  simulation.runFor(10);
  assert.deepEqual(heard(simulation, "b"), [1, 2]);
  simulation.request("a", 6, () => {});
  simulation.runFor(10);
  assert.deepEqual(heard(simulation, "b"), [1, 2, 6], "what has arrived takes no room");
});

test("a clock that jumps forward makes timers due earlier, and never goes back", () => {
  const simulation = open();
  simulation.runFor(10);
  simulation.jump("a", 60);
  simulation.runFor(100);
  assert.deepEqual(simulation.process("a")?.ticks, [100]);
  assert.deepEqual(simulation.process("b")?.ticks, [100]);
  simulation.runFor(40);
  assert.deepEqual(simulation.process("a")?.ticks, [100, 200]);
  assert.deepEqual(simulation.process("b")?.ticks, [100]);
});

test("a fast clock does not fire a timer before the delay has passed on it", () => {
  for (const rate of [0, 1, 37, 100]) {
    const clock = new Clock(0, 12, rate);
    for (let now = 0; now < 500; now += 7) {
      for (const delay of [1, 2, 99, 1000]) {
        assert.ok(clock.at(now + clock.lasts(delay)) - clock.at(now) >= delay);
        assert.ok(clock.lasts(delay) <= delay);
      }
    }
  }
});

test("the layer above a process writes checkpoints for it, from which it recovers", () => {
  const simulation = open({
    checkpoint: (_, scribe) => (scribe.written.length === 10 ? [...scribe.written] : undefined),
  });
  for (let i = 1; i <= 12; i++) {
    simulation.request("a", i, () => {});
    simulation.runFor(20);
  }
  assert.deepEqual(simulation.disk("a").records, [11, 12]);
  simulation.crash("a");
  simulation.start("a");
  assert.deepEqual(simulation.process("a")?.written, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
});

test("an upgrade takes effect at the next start", () => {
  const releases: number[] = [];
  const simulation = open({
    create: (id, release) => {
      if (id === "a") releases.push(release);
      return new Scribe([]);
    },
  });
  simulation.upgrade("a");
  simulation.crash("a");
  simulation.start("a");
  assert.deepEqual(releases, [0, 1]);
});

test("a handler that throws stops its node", () => {
  const simulation = open({
    create: () =>
      new (class extends Scribe {
        override onRequest(): void {
          throw new Error("broken");
        }
      })([]),
  });
  simulation.request("a", 1, () => assert.fail("answered"));
  assert.throws(() => simulation.runFor(1), /broken/);
  assert.deepEqual([simulation.failed, simulation.isUp("a"), simulation.isUp("b")], ["a", false, true]);
});

test("delays are within the configured range, and most are short with an exponential distribution", () => {
  const random = new SeededChoices(1, { ...NO_FAULTS, latencyMs: [10, 110], latencyShape: "exponential" });
  const delays = Array.from({ length: 1_000 }, () => random.message(0, 1, false, 0));
  assert.ok(delays.every((delay) => delay >= 10 && delay <= 110));
  assert.ok(delays.filter((delay) => delay < 60).length > 800);
  const spread = new SeededChoices(1, { ...NO_FAULTS, linkSpreadMs: 50 });
  const links = [0, 1, 2, 3].map((to) => spread.message(9, to, false, 0));
  assert.ok(new Set(links).size > 1, "each link has a delay of its own");
  assert.deepEqual(
    links,
    [0, 1, 2, 3].map((to) => spread.message(9, to, false, 0)),
  );
});

test("an unknown option is an error", () => {
  const options = { seed: 1, nodes: [], create: () => ({ onStart() {}, onMessage() {} }), loss: 0.1 };
  assert.throws(() => new Simulation(options), /loss is not an option/);
});
