/** Three instances in this process, on real sockets and disks. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { type JsonMachine, Node, type StateChange } from "@quorate/package/node";

const NAMES = ["n1", "n2", "n3"] as const;
const PATIENT = { timeoutMs: 120_000 };

/** Returns a function that starts one of the instances, keeping any data from its earlier runs. */
function clusterFor(t: TestContext) {
  const directory = temporaryDirectory(t);
  const members = Object.fromEntries(NAMES.map((name) => [name, `${ownAddress()}:7501`]));
  return async <State, Command, Result>(name: string, machine: JsonMachine<State, Command, Result>) => {
    const flags = { logLevel: "fatal", checkpointBytes: 1 << 20 };
    const node = new Node({ name, dataDir: `${directory}/${name}`, members, flags });
    atEnd(t, () => node.close({ timeoutMs: 0 }));
    const replicated = node.replicate("machine", machine);
    const changes: StateChange[] = [];
    replicated.on("change", (event) => changes.push(...event.changes));
    await node.start();
    return { ...replicated, node, changes };
  };
}

test("commands of all instances are applied once while leaders stop, and every instance gets their events", async (t) => {
  const start = clusterFor(t);
  const journal = { initial: [] as string[], apply: (lines: string[], line: string) => lines.push(line) };
  const instances = await Promise.all(NAMES.map((name) => start(name, journal)));
  const results = new Map<string, number>();
  const write = async (at: number, round: string): Promise<void> => {
    for (let i = 0; i < 30; i++) {
      const line = `${at} ${round} ${i}`;
      results.set(line, await instances[at]!.execute(line));
    }
  };
  await Promise.all([0, 1, 2].map((at) => write(at, "first")));
  const first = await instances[0]!.read();
  const appended = first.map((line, at) => ({ type: "splice", path: [], start: at, removed: 0, inserted: [line] }));
  for (const { changes } of instances) {
    await until(() => changes.length === 90);
    assert.deepEqual(changes, [{ type: "reset" }, ...appended.slice(1)]);
  }
  for (const [stopped, name] of NAMES.entries()) {
    const writing = [0, 1, 2].filter((at) => at !== stopped).map((at) => write(at, name));
    await instances[stopped]!.node.close({ timeoutMs: 0 });
    await Promise.all(writing);
    instances[stopped] = await start(name, journal);
  }
  const expected = [...results].toSorted((a, b) => a[1] - b[1]).map(([line]) => line);
  for (const { read } of instances) assert.deepEqual(await read(), expected);
});

test("during a rolling upgrade, each command runs with the code of the instance that has called it", async (t) => {
  const start = clusterFor(t);
  const initial = { a: 0, b: 0, c: 0 };
  const instances = await Promise.all([
    start("n1", { initial, apply: (state) => ++state.a }),
    start("n2", { initial, apply: (state) => ++state.b }),
    start("n3", { initial, apply: (state) => ++state.c }),
  ]);
  await Promise.all(
    instances.map(async ({ execute }) => {
      for (let count = 1; count <= 30; count++) assert.equal(await execute(null), count);
    }),
  );
  assert.deepEqual(await instances[0].read(), { a: 30, b: 30, c: 30 });
});

test("an instance that has missed much gets a large state as a snapshot, and a reset as its event", async (t) => {
  const start = clusterFor(t);
  const pages = {
    initial: {} as Record<string, string>,
    apply: (all: Record<string, string>, page: number) => {
      for (let line = 0; line < 100; line++) all[`${page % 20}/${line}`] = `${page} `.repeat(400);
    },
  };
  const [first, , early] = await Promise.all([start("n1", pages), start("n2", pages), start("n3", pages)]);
  await early.read();
  await early.node.close();
  for (let page = 100; page < 260; page++) await first.execute(page);
  const late = await start("n3", pages);
  await late.execute(7);
  assert.ok(late.changes.length < 160 * 100 && late.changes.some(({ type }) => type === "reset"));
  assert.equal(JSON.stringify(await late.read()), JSON.stringify(await first.read()));
});

test("a state that is larger than a log entry is migrated once, while the other instances write", async (t) => {
  const start = clusterFor(t);
  type Old = { orders: Record<string, string> };
  const initial: Old = { orders: {} };
  const shop = {
    initial,
    apply: ({ orders }: Old, [id, size]: [string, number]) => (orders[id] = "é".repeat(size)).length,
  };
  const instances = await Promise.all(NAMES.map((name) => start(name, shop)));
  for (let id = 0; id < 20; id++) await instances[0]!.execute([`large ${id}`, 500_000]);
  const acknowledged: string[] = [];
  const writing = instances.slice(0, 2).map(async ({ execute }, at) => {
    const write = async (): Promise<void> => {
      for (let id = 0; ; id++) acknowledged.push(await execute([`${at} ${id}`, 1], PATIENT).then(() => `${at} ${id}`));
    };
    await assert.rejects(write(), { code: "refused", message: /the state has version 2/ });
  });
  await instances[2]!.node.close();
  let migrations = 0;
  const upgraded = await start("n3", {
    version: 2,
    initial: { ...initial, coupons: [] as string[] },
    migrate: (old: unknown) => (migrations++, { ...(old as Old), coupons: [] }),
    apply: ({ coupons }, code: string) => coupons.push(code),
  });
  assert.equal(await upgraded.execute("summer", PATIENT), 1);
  await Promise.all(writing);
  const small = await upgraded.read(({ orders }) => Object.keys(orders).slice(20));
  assert.deepEqual([migrations, small.toSorted()], [1, acknowledged.toSorted()]);
  assert.equal(await upgraded.read(({ orders }) => orders["large 19"]), "é".repeat(500_000));
  assert.deepEqual(
    upgraded.changes.map(({ type }) => type),
    ["reset", "splice"],
  );
});
