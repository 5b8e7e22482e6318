import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { HostError } from "@quorate/host";

import { LevelStore } from "./level-store.ts";
import { MemoryStore } from "./memory-store.ts";
import type { Store } from "./store.ts";

test("the error of a directory that is in use has its path and the cause", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-store-"));
  const store = await LevelStore.open(directory);
  t.after(async () => {
    await store.close();
    await rm(directory, { recursive: true });
  });
  await assert.rejects(LevelStore.open(directory), (error: unknown) => {
    assert.ok(error instanceof HostError);
    assert.ok(error.message.includes(`${directory} cannot be opened: `), error.message);
    assert.match(error.message, /lock/i);
    return true;
  });
});

test("a store whose file CURRENT is damaged opens with its data", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-store-"));
  let store = await LevelStore.open(directory);
  t.after(async () => {
    await store.close();
    await rm(directory, { recursive: true });
  });
  await store.write([["key", Uint8Array.of(7)]]);
  for (const content of ["", "MANIF", "MANIFEST-100002\n"]) {
    await store.close();
    await writeFile(path.join(directory, "CURRENT"), content);
    store = await LevelStore.open(directory);
    assert.equal((await store.get("key"))?.[0], 7);
  }
});

async function onDisk(t: TestContext): Promise<Store> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-store-"));
  const store = await LevelStore.open(directory);
  t.after(async () => {
    await store.close();
    await rm(directory, { recursive: true });
  });
  return store;
}

for (const [where, open] of [
  ["on disk", onDisk],
  ["in memory", async () => new MemoryStore()],
] as const) {
  test(`${where}, keys are read in their order, some at a time`, async (t) => {
    const store = await open(t);
    await store.write(["b", "s3", "s1", "s2", "t"].map((key) => [key, new Uint8Array(1)]));
    assert.deepEqual(await store.keys({ gte: "s", lt: "u", limit: 2 }), ["s1", "s2"]);
    assert.deepEqual(await store.keys({ gte: "s2", lt: "t", limit: 3 }), ["s2", "s3"]);
  });

  test(`${where}, thousands of keys stay in order while most are deleted and added again`, async (t) => {
    const store = await open(t);
    const all = Array.from({ length: 3000 }, (_, i) => `l${(i * 7919) % 3000}`);
    const isKept = (key: string) => key < "l12" || key > "l8";
    const check = async (keys: readonly string[]) => {
      for (const gte of ["", "l", "l1199", "l2", "l95", "l999"]) {
        const expected = keys.filter((key) => key >= gte && key < "l99").toSorted();
        assert.deepEqual(await store.keys({ gte, lt: "l99", limit: 1000 }), expected.slice(0, 1000));
      }
    };
    for (const kept of [all, all.filter(isKept), [], all]) {
      const present = new Set(kept);
      await store.write(all.map((key) => [key, present.has(key) ? new Uint8Array(1) : undefined]));
      await check(kept);
    }
  });

  test(`${where}, the last change of a key in a write counts, and an empty value is no deletion`, async (t) => {
    const store = await open(t);
    await store.write([
      ["a", Uint8Array.of(1)],
      ["b", undefined],
      ["a", undefined],
      ["b", new Uint8Array(0)],
    ]);
    assert.deepEqual([await store.get("a"), (await store.get("b"))?.length], [undefined, 0]);
    assert.deepEqual(await store.keys({ gte: "", lt: "z", limit: 9 }), ["b"]);
  });
}
