/** A node refuses to start on data that it would not serve, unless it was told to leave that service out. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { DataDirectory } from "@quorate/storage";
import { ownAddress } from "@quorate/testkit/addresses";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { open } from "quorate/consensus";
import { Node } from "quorate/node";

function contentOf(directory: string) {
  const files = fs.readdirSync(directory, { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
  return files.map(({ parentPath, name }) => [name, fs.readFileSync(path.join(parentPath, name), "base64")]);
}

/** Runs a command that must fail with this message, and leave the directory as it was. */
async function isRefused(dataDir: string, command: readonly string[], message: RegExp): Promise<void> {
  const before = contentOf(dataDir);
  const { status, stderr } = await quorate(...command, "--data-dir", dataDir);
  assert.notEqual(status, 0);
  assert.match(stderr, message);
  assert.deepEqual(contentOf(dataDir), before);
}

const SERVE = ["serve", "--name", "n1", "--port-base", "0"];
const RECOVER = ["recover", "--as", "n1"];

/** Starts a program that replicates these counters, and increments each. Returns their values. */
async function count(dataDir: string, ...names: readonly string[]): Promise<readonly number[]> {
  await using node = new Node({ name: "n1", dataDir });
  const counters = names.map((name) => node.replicate(name, { initial: { n: 0 }, apply: (state) => ++state.n }));
  await node.start();
  return await Promise.all(counters.map(({ execute }) => execute(undefined)));
}

test("a service's data is left out only if --services says so, and an unknown service's never", () =>
  withCluster({ names: ["n1"], services: "etcd,documents" }, async (cluster) => {
    const dataDir = cluster.dataDir("n1");
    await cluster.process("n1").terminate();
    cluster.launch("n1", { "--services": "etcd" });
    await cluster.serving("n1");
    await cluster.process("n1").terminate();
    // Opening the log would delete an unfinished checkpoint, which a stop can leave behind.
    fs.writeFileSync(path.join(dataDir, "wal", "checkpoint-40-0000000000009999.tmp"), "");
    await isRefused(dataDir, SERVE, /holds data of documents, which this node does not run: .*--services/);

    const directory = await DataDirectory.openExisting({ path: dataDir });
    const wal = await directory.openWal({ onDurable() {}, onFailure: assert.ifError }, () => {});
    wal.append(77, Uint8Array.of(1));
    await directory.close();
    for (const command of [[...SERVE, "--services", "etcd"], RECOVER]) {
      await isRefused(dataDir, command, /does not know \(group 77\): use the later release/);
    }
  }));

test("a renamed state does not begin empty, but a deployment that has added a state can be rolled back", async (t) => {
  const dataDir = temporaryDirectory(t);
  assert.deepEqual(await count(dataDir, "shop"), [1]);
  await assert.rejects(count(dataDir, "store"), /"store" would begin empty beside it: if you have renamed/);
  assert.deepEqual(await count(dataDir, "shop", "stock"), [2, 1]);
  assert.deepEqual(await count(dataDir, "shop"), [3]);
  assert.deepEqual(await count(dataDir, "shop", "stock"), [4, 2]);
});

test("other programs do not take over the directory of replicate", async (t) => {
  const dataDir = temporaryDirectory(t);
  await count(dataDir, "shop");
  for (const command of [SERVE, RECOVER]) await isRefused(dataDir, command, /a program that calls replicate/);
  const machine = { apply() {}, snapshot: () => [], restore() {} };
  const opened = open({ name: "n1", members: { n1: `${ownAddress()}:7000` }, dataDir, machine });
  await assert.rejects(opened, /another kind of process|belongs to a cluster/);
  assert.deepEqual(await count(dataDir, "shop"), [2]);
});
