/** Migrations among three instances, on a log, a network and a clock that the test controls. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { Random } from "@quorate/kernel";

import { EditMachine } from "./edit-machine.ts";
import { type Entry, Instance } from "./instance.fixture.ts";
import { LargeObject, toJson } from "./json/stored.ts";
import { type CheckedMachine, checkedMachine } from "./machine.ts";
import { PATIENCE_MS, PIECE_LENGTH } from "./migrator.ts";

/** This text makes the new state take three pieces, and the first piece end between the two halves of a character. */
const PADDING = `x${"😀".repeat(PIECE_LENGTH)}`;
const OLD = checkedMachine({ initial: [] as string[], apply: (lines, line: string) => lines.push(line) });

/** Instances that each run their own commands. An entry takes effect only when the test commits it. */
class World {
  readonly log: Entry[] = [];
  readonly proposed: Entry[] = [];
  readonly instances = new Map<string, Instance>();
  /** The commands that have been acknowledged, each with its place in the list. */
  readonly acknowledged = new Map<string, unknown>();
  migrations = 0;
  readonly next: CheckedMachine = checkedMachine({
    version: 2,
    initial: { padding: "", lines: [] as string[] },
    migrate: (lines: string[]) => (this.migrations++, { padding: this.padding, lines }),
    apply: ({ lines }, line: string) => lines.push(line),
  });
  private readonly padding: string;

  constructor(t: TestContext, padding: string = PADDING) {
    this.padding = padding;
    t.after(() => this.instances.forEach((each) => each.close()));
    for (const name of "abc") this.start(name, OLD);
  }

  /** Starts an instance with an empty memory. It replaces the one of that name, which has crashed. */
  start(name: string, machine: CheckedMachine): Instance {
    this.crash(name);
    const propose = (entry: Entry) => this.proposed.push(entry);
    const own: Instance = new Instance(name, propose, (request) => own.runner.run(request, true), machine);
    this.instances.set(name, own);
    return own;
  }

  crash(name: string): void {
    this.instances.get(name)?.close();
    this.instances.delete(name);
  }

  execute(name: string, line: string): void {
    const result = this.instances.get(name)?.caller.execute(line);
    result?.then((place) => this.acknowledged.set(line, place)).catch(() => {});
  }

  /** Commits entries one by one, and lets all instances apply each, until none is left or `count` are committed. */
  async settle(count: number = Infinity): Promise<void> {
    for (let left = count; ; left--) {
      for (const each of this.instances.values()) while (each.applied < this.log.length) each.applyNext(this.log);
      await turn();
      if (left === 0 || this.proposed.length === 0) return;
      this.log.push(this.proposed.shift()!);
    }
  }

  /** Checks that the state has this version, and has each acknowledged command once and in its place. */
  check(version: number): void {
    for (const { machine } of this.instances.values()) {
      const { root, migration } = machine.head;
      const state = toJson(root.state) as { padding: string; lines: string[] };
      const lines = Array.isArray(state) ? state : state.lines;
      assert.deepEqual([root.version, migration, new Set(lines).size], [version, undefined, lines.length]);
      assert.ok(version === 1 || state.padding === this.padding, "the pieces add up to the new state");
      for (const [line, place] of this.acknowledged) assert.equal(lines.indexOf(line) + 1, place, line);
    }
  }
}

async function worldWithState(t: TestContext): Promise<World> {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const world = new World(t);
  world.execute("a", "first");
  await world.settle();
  return world;
}

test("a migration runs once, although an old instance keeps writing and two new instances want to run it", async (t) => {
  const world = await worldWithState(t);
  world.execute("a", "before");
  await turn();
  for (const name of "bc") world.start(name, world.next);
  world.execute("b", "after");
  for (let round = 0; round < 10; round++) {
    world.execute("a", `old ${round}`);
    await world.settle(1);
  }
  t.mock.timers.tick(1000);
  await world.settle();
  world.check(2);
  assert.deepEqual([world.migrations, [...world.acknowledged.keys()]], [1, ["first", "before", "after"]]);
});

// The steps are the announcement and three pieces. The entry that the instance has last proposed may still be
// committed.
for (const steps of [0, 1, 2, 3]) {
  for (const isLost of [true, false]) {
    const crashed = async (t: TestContext): Promise<World> => {
      const world = await worldWithState(t);
      world.start("c", world.next);
      await world.settle(steps);
      world.crash("c");
      if (isLost) world.proposed.length = 0;
      await world.settle();
      return world;
    };
    const committed = steps + Number(!isLost);
    const when = `after ${steps} steps and with its next one ${isLost ? "lost" : "committed"}`;

    test(`another instance completes a migration whose author crashes ${when}`, async (t) => {
      const world = await crashed(t);
      await world.start("b", world.next).restoreFrom(world.instances.get("a")!, world.log);
      world.execute("b", "second");
      await world.settle();
      assert.equal(world.acknowledged.has("second"), committed === 0 || committed === 4, "it waits for the author");
      t.mock.timers.tick(PATIENCE_MS);
      await world.settle();
      world.check(2);
      assert.equal(world.acknowledged.get("second"), 2);
    });

    test(`an instance that crashes in its migration ${when} completes it at once after a restart`, async (t) => {
      const world = await crashed(t);
      world.start("c", world.next);
      await world.settle();
      world.check(2);
    });

    test(`the old version goes on if the only new instance crashes ${when}, unless it has migrated`, async (t) => {
      const world = await crashed(t);
      world.execute("a", "second");
      await world.settle();
      assert.equal(world.acknowledged.has("second"), committed === 0);
      t.mock.timers.tick(PATIENCE_MS);
      await world.settle();
      world.check(committed === 4 ? 2 : 1);
      assert.equal(world.acknowledged.has("second"), committed < 4);
    });
  }
}

test("a migration goes on from a snapshot that was taken between its pieces", async (t) => {
  const world = await worldWithState(t);
  world.start("c", world.next);
  await world.settle(3);
  await world.start("b", OLD).restoreFrom(world.instances.get("a")!, world.log);
  await world.settle();
  world.check(2);
});

test("a piece that is committed twice counts once", async (t) => {
  const world = await worldWithState(t);
  world.start("c", world.next);
  await world.settle(2);
  world.log.push(world.log.at(-1)!);
  await world.settle();
  world.check(2);
});

test("a migration keeps the receipts, so that no request runs again, and stores a large object as a tree", async (t) => {
  const world = await worldWithState(t);
  const { receipts } = world.instances.get("a")!.machine.head;
  const migrate = () => Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`key ${i}`, i]));
  const { machine } = world.start("c", { ...world.next, migrate });
  await world.settle();
  assert.deepEqual([machine.head.root.version, machine.head.receipts], [2, receipts]);
  assert.ok(machine.head.root.state instanceof LargeObject);
});

test("the others wait for as long as a migration makes progress", async (t) => {
  const world = await worldWithState(t);
  world.start("c", world.next);
  await world.settle(1);
  world.execute("a", "second");
  for (let piece = 0; piece < 3; piece++) {
    t.mock.timers.tick(PATIENCE_MS - 1);
    await world.settle(1);
  }
  await world.settle();
  world.check(2);
  assert.deepEqual([world.migrations, world.acknowledged.has("second")], [1, false]);
});

test("an entry of another format is refused", () => {
  assert.throws(() => new EditMachine(() => {}).apply('{"format":2}'), /has format 2/);
});

test("a migration that is too slow loses no command, and gets twice the time for its next attempt", async (t) => {
  const world = await worldWithState(t);
  world.start("c", world.next);
  for (const [patienceMs, line] of [
    [PATIENCE_MS, "second"],
    [2 * PATIENCE_MS, "third"],
  ] as const) {
    await world.settle(1);
    const late = world.proposed.splice(0);
    world.execute("a", line);
    for (const ms of [patienceMs - 1, 1]) {
      assert.equal(world.acknowledged.has(line), false);
      await turn();
      t.mock.timers.tick(ms);
      await world.settle();
    }
    assert.equal(world.acknowledged.has(line), true);
    world.proposed.push(...late);
    await world.settle(1);
  }
  await world.settle();
  world.check(2);
});

test("the others do not wait for a migration that has failed", async (t) => {
  const world = await worldWithState(t);
  world.start("c", { ...world.next, migrate: () => assert.fail("no such field") });
  await world.settle(1);
  world.execute("a", "second");
  await world.settle();
  world.check(1);
  assert.equal(world.acknowledged.get("second"), 2);
});

test("no command is lost in a migration, whatever is delayed, repeated, lost or crashed", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let repeated = 0;
  for (let seed = 0; seed < 40; seed++) {
    const random = new Random(seed);
    const world = new World(t, seed % 4 === 0 ? PADDING : "");
    const { log, proposed, instances } = world;
    const take = () => proposed.splice(random.below(2), 1);
    const steps: readonly ((name: string, step: number) => unknown)[] = [
      (name, step) => world.execute(name, `line ${step}`),
      () => log.push(...take()),
      () => log.push(...take()),
      (name) => [1, 2, 3].forEach(() => instances.get(name)!.applyNext(log)),
      (name) => [1, 2, 3].forEach(() => instances.get(name)!.applyNext(log)),
      // The outcome of a proposal is unknown. It may be lost, or be committed much later.
      (_, step) => {
        for (const entry of step % 5 === 0 ? take() : []) {
          entry.reject(new Error("no answer"));
          if (step % 10 === 0) proposed.push(entry);
        }
      },
      (_, step) => t.mock.timers.tick(step % 5 === 0 ? PATIENCE_MS : 200),
      (name, step) => step % 5 === 0 && instances.get(name)!.restoreFrom(instances.get("a")!, log),
      (name, step) => step % 5 === 0 && world.start(name, step > 100 && step % 10 === 0 ? world.next : OLD),
    ];
    for (let step = 0; step < 400; step++) {
      await steps[random.below(steps.length)]!("abc"[random.below(3)]!, step);
      await turn();
    }
    for (const name of "abc") world.start(name, world.next);
    await world.settle();
    world.check(2);
    repeated += Number(world.migrations > 1);
    instances.forEach((each) => each.close());
  }
  assert.ok(repeated > 5, "migrations were cut short");
});
