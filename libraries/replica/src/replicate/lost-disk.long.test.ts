import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";

import { Doc, SharedText } from "@quorate/package/crdt";
import { Documents } from "@quorate/package/node";

const NAMES = ["n1", "n2", "n3"];

test("an embedded instance that returns with an empty directory rejoins by itself", async (t) => {
  const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-lost-disk-"));
  const hosts = new Map(NAMES.map((name) => [name, ownAddress()]));
  const members = Object.fromEntries(NAMES.map((name) => [name, `${hosts.get(name)}:7501`]));
  const instances = new Map<string, Documents>();
  const errors: unknown[] = [];
  const start = async (name: string): Promise<Documents> => {
    const options = { name, members, dataDir: path.join(directory, name) };
    const onFatal = (error: unknown): void => void errors.push(error);
    const flags = { logLevel: "silent" };
    instances.set(name, await Documents.start({ ...options, flags, onFatal, authenticate: () => undefined }));
    return instances.get(name)!;
  };
  t.after(async () => {
    await Promise.all([...instances.values()].map((each) => each.close()));
    await rm(directory, { recursive: true });
  });
  const hasLetter = (instance: Documents): Promise<boolean> => {
    return until(async () => (await instance.content().text("letter")) === "Dear Bob");
  };

  // Start the instances one at a time, to check that a start does not wait for the others.
  for (const name of NAMES) await start(name);
  const letter = new Doc({ client: 1 });
  letter.root("text", SharedText).insert(0, "Dear Bob");
  const n1 = instances.get("n1")!.content();
  await until(() => n1.apply("letter", letter.encode()).then(() => true));
  for (const instance of instances.values()) await hasLetter(instance);

  await instances.get("n3")!.close();
  await rm(path.join(directory, "n3"), { recursive: true });
  await hasLetter(await start("n3"));
  assert.deepEqual(errors, []);
});
