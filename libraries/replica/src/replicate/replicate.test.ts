import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { after, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import type { QuorateError } from "@quorate/calls";
import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { type JsonMachine, Node, type StateChange, type StateChangeEvent } from "@quorate/package/node";

const directory = mkdtempSync(path.join(os.tmpdir(), "quorate-replicate-"));
after(() => rm(directory, { recursive: true }));

async function start<State, Command, Result>(
  t: TestContext,
  data: string,
  machine: JsonMachine<State, Command, Result>,
) {
  const node = new Node({ name: "n1", dataDir: path.join(directory, data), flags: { logLevel: "fatal" } });
  t.after(() => node.close());
  const replicated = node.replicate("machine", machine);
  await node.start();
  return { ...replicated, node };
}

const adding = (step: number): JsonMachine<{ n: number }, null, number> => ({
  initial: { n: 0 },
  apply: (state) => (state.n += step),
});

test("a command that fails, or creates a value that JSON does not preserve, is refused and changes nothing", async (t) => {
  const faults: readonly (readonly [RegExp, (list: unknown[]) => unknown])[] = [
    [/state\.list\.\d+ is a Set/, (list) => list.push(new Set([1]))],
    [/at is a Date/, (list) => list.push({ at: new Date() })],
    [/is NaN/, (list) => list.push(NaN)],
    [/has no element/, (list) => (list.length += 2)],
    [/cycle/, (list) => list.push(list)],
    [/result is a BigInt/, () => 1n],
    [/result is a Promise/, () => Promise.reject(new Error("later"))],
    [/sold out/, () => assert.fail("sold out")],
  ];
  const { execute, read } = await start(t, "faults", {
    initial: { list: [] as unknown[] },
    apply: ({ list }, fault: number) => {
      list.push(fault);
      return faults[fault]?.[1](list);
    },
  });
  await Promise.all([
    execute(-1),
    ...faults.map(([message], i) => assert.rejects(execute(i), { code: "refused", message })),
    execute(-2),
  ]);
  assert.deepEqual(await read(), { list: [-1, -2] });
});

test("a machine that cannot work is rejected at once", async (t) => {
  const { node } = await start(t, "invalid", adding(1));
  const apply = async () => await Promise.resolve();
  assert.throws(() => node.replicate("a", { initial: {}, apply }), /TypeError: apply must be a sync/);
  assert.throws(() => node.replicate("b", { initial: new Map(), apply() {} }), /initial is a Map/);
  assert.throws(() => node.replicate("c", { initial: 0, apply() {} }), /initial must be an object/);
  assert.throws(() => node.replicate("d", { ...adding(1), version: 0 }), /version is 0/);
  const misspelled = { ...adding(1), version: 2, migration: () => ({ n: 0 }) };
  assert.throws(() => node.replicate("e", misspelled), /migration is not an option/);
});

test("reads and results are copies", async (t) => {
  const { execute, read } = await start(t, "copies", { initial: { list: [1, 2, 3] }, apply: ({ list }) => list });
  (await execute(null)).pop();
  (await read()).list.pop();
  assert.equal(await read(({ list }) => list.pop()), 3);
  assert.deepEqual(await read(), { list: [1, 2, 3] });
});

test("new code does not alter acknowledged commands, after a stop or a crash", async (t) => {
  const old = await start(t, "stopped", adding(10));
  assert.deepEqual([await old.execute(null), await old.execute(null)], [10, 20]);
  // Copy the files as a crash would leave them.
  copyDataDirectory(path.join(directory, "stopped"), path.join(directory, "crashed"));
  await old.node.close();
  for (const data of ["stopped", "crashed"]) {
    const { read, execute } = await start(t, data, { ...adding(1), initial: { n: 500 } });
    assert.deepEqual([await read(), await execute(null)], [{ n: 20 }, 21]);
  }
});

test("a higher version migrates the state once, and a lower one cannot use it afterwards", async (t) => {
  const migrations: number[] = [];
  const second: JsonMachine<{ cents: number }, null, number> = {
    version: 2,
    initial: { cents: 0 },
    migrate: (state, from) => (migrations.push(from), { cents: (state as { n: number }).n * 100 }),
    apply: (state) => ++state.cents,
  };
  const first = await start(t, "versions", adding(10));
  await first.execute(null);
  await first.node.close();
  const upgraded = await start(t, "versions", second);
  assert.deepEqual(await Promise.all([upgraded.read(), upgraded.read()]), [{ cents: 1000 }, { cents: 1000 }]);
  assert.deepEqual([await upgraded.execute(null), await upgraded.execute(null)], [1001, 1002]);
  await upgraded.node.close();
  const restarted = await start(t, "versions", second);
  assert.deepEqual([await restarted.read(), migrations], [{ cents: 1002 }, [1]]);
  await restarted.node.close();
  const old = await start(t, "versions", adding(10));
  await assert.rejects(old.execute(null), { code: "refused", message: /has version 2/ });
  await assert.rejects(old.read(), /has version 2/);
});

test("a higher version without migrate keeps the state, and needs no call to take effect", async (t) => {
  const first = await start(t, "raised", adding(10));
  await first.execute(null);
  await first.node.close();
  const node = new Node({ name: "n1", dataDir: path.join(directory, "raised") });
  t.after(() => node.close());
  const event = new Promise<StateChangeEvent<unknown>>((resolve) => {
    node.replicate("machine", { ...adding(1), version: 2 }).on("change", resolve);
  });
  await node.start();
  const { changes, read } = await event;
  assert.deepEqual([changes, read()], [[{ type: "reset" }], { n: 10 }]);
});

test("a read that waits for a migration ends when the node stops", async (t) => {
  const first = await start(t, "stopped", adding(10));
  await first.execute(null);
  await first.node.close();
  // The new state takes many pieces, so that the migration has usually not ended when the node stops.
  const migrate = () => ({ n: 0, padding: "x".repeat(20 << 20) });
  const { read, node } = await start(t, "stopped", { ...adding(1), version: 2, migrate });
  const waiting = read(({ n }) => n).catch((error: QuorateError) => assert.equal(error.code, "closed"));
  await delay(20);
  await node.close({ timeoutMs: 0 });
  await waiting;
});

test("a read that is under way when the node stops either ends, or fails as closed", async (t) => {
  for (let turns = 0; turns < 4; turns++) {
    const { read, node } = await start(t, "reading", adding(1));
    const reading = read().catch((error: QuorateError) => assert.equal(error.code, "closed"));
    for (let i = 0; i < turns; i++) await new Promise(setImmediate);
    await node.close({ timeoutMs: 0 });
    await reading;
  }
});

test("a migration that fails changes nothing, so the old code can return", async (t) => {
  const first = await start(t, "failed", adding(10));
  await first.execute(null);
  await first.node.close();
  for (const [message, migrate] of [
    [/from version 1 to 2 has failed.*: no such field/, () => assert.fail("no such field")],
    [/the result of migrate must be an object/, (state: object) => void Object.assign(state, { n: 0 })],
    [/the result of migrate\.n is a Date/, () => ({ n: new Date() })],
  ] as const) {
    const broken = await start(t, "failed", { ...adding(1), version: 2, migrate: migrate as never });
    const calls = [broken.read(), broken.execute(null)];
    await Promise.all(calls.map((call) => assert.rejects(call, { code: "refused", message })));
    await broken.node.close();
  }
  assert.equal(await (await start(t, "failed", adding(10))).execute(null), 20);
});

test("change events have the changes of each command, and the state right after them", async (t) => {
  const initial = { jobs: [] as { id: number }[], byId: {} as Record<string, number[]> };
  const { execute, read, on } = await start(t, "events", {
    initial,
    apply: ({ jobs, byId }, id: number) => {
      if (id > 0) jobs.push({ id });
      if (id > 0) byId[id] = [id];
      if (id < 0) delete byId[jobs.shift()!.id];
    },
  });
  const events: [readonly StateChange[], number][] = [];
  on("change", ({ changes }) => {
    // A listener that modifies its event must affect neither the state nor other listeners.
    for (const change of changes) if (change.type === "set") (change.value as number[]).pop();
  });
  const stop = on("change", (event) => events.push([event.changes, event.read(({ jobs }) => jobs.length)]));
  await Promise.all([1, 2, 0, -1].map((id) => execute(id)));
  stop();
  await execute(3);
  assert.deepEqual(events, [
    [[{ type: "reset" }], 1],
    [
      [
        { type: "splice", path: ["jobs"], start: 1, removed: 0, inserted: [{ id: 2 }] },
        { type: "set", path: ["byId", "2"], value: [2] },
      ],
      2,
    ],
    [
      [
        { type: "splice", path: ["jobs"], start: 0, removed: 1, inserted: [] },
        { type: "delete", path: ["byId", "1"] },
      ],
      1,
    ],
  ]);
  assert.deepEqual(await read(({ byId }) => byId), { 2: [2], 3: [3] });
  assert.throws(() => on("changed" as never, () => {}), /on needs the event "change"/);
});

test("when the node stops, a sent command fails with the outcome unknown, and a queued one with never", async (t) => {
  const { execute, read, node } = await start(t, "stopping", adding(1));
  await execute(null);
  const sent = assert.rejects(execute(null), { code: "closed", outcome: "unknown" });
  await new Promise((resolve) => process.nextTick(resolve));
  const queued = assert.rejects(execute(null), { code: "closed", outcome: "never" });
  await node.close({ timeoutMs: 0 });
  await Promise.all([sent, queued]);
  await assert.rejects(execute(null), { code: "closed", outcome: "never" });
  await assert.rejects(read(), { code: "closed", outcome: "never" });
});
