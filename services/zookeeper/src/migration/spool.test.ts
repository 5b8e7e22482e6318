import assert from "node:assert/strict";
import fs from "node:fs";
import { Readable } from "node:stream";
import { test } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

import type { FullRecord } from "../state/data-tree.ts";
import { create, remove, TestClient } from "../state/requests.fixture.ts";
import { readSnapshotFile } from "./snapshot-file.ts";
import { Spool } from "./spool.ts";
import { exportTree } from "./transfer.ts";

const COUNT = 30;
const dataOf = (number: number): string => `${number}\u00ff`.padEnd(300_000, "x");

test("an export keeps large data that is deleted meanwhile, and the import spools that data to disk", async (t) => {
  const directory = temporaryDirectory(t);
  const client = new TestClient();
  for (let i = 0; i < COUNT; i++) client.do(create(`/${i}`, { data: dataOf(i) }));
  const pieces = exportTree(client.store, { hasZxid: true });
  for (let i = 0; i < COUNT; i++) client.do(remove(`/${i}`));
  const spool = new Spool(directory);
  atEnd(t, () => spool.close());
  const tree = await readSnapshotFile(Readable.from(pieces), { spool });
  assert.equal(client.store.values.sizes().memoryBytes, 0);
  assert.deepEqual(fs.readdirSync(directory), []);
  const isIntact = ({ path, data }: FullRecord): boolean => data === dataOf(Number(path.slice(1)));
  assert.equal([...tree.records()].filter(isIntact).length, COUNT);
  assert.ok([...tree.nodes.values()].every(({ data }) => typeof data !== "string" || data.length < 100));
});
