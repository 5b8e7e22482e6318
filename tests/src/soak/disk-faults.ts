/**
 * Faults that damage a node's stored data. The nodes run with `--rejoin`, and must recover from each fault without an
 * operator.
 */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { connect } from "quorate";

import { NAMES, type NodeName } from "@quorate/testkit/cluster";
import { flipBit } from "../node/disk.ts";
import { type Fault, patiently, type Stage } from "./workload.ts";

/** Values of this size are large enough that a node stores them in a separate file instead of in its checkpoint. */
const VALUE_BYTES = 4000;
/** The exit status with which a node asks its supervisor for a restart (EX_TEMPFAIL). */
const TRY_AGAIN = 75;

export const DISK_FAULTS: Readonly<Record<string, Fault>> = {
  async "lost-disk"({ cluster, victim }) {
    await cluster.kill(victim);
    empty(cluster.dataDir(victim));
    cluster.launch(victim);
  },

  // A member votes and acknowledges writes. Then its disk is replaced by an earlier copy, as if its volume had been
  // restored from a snapshot.
  async "rolled-back-disk"(stage) {
    const { cluster, victim, scale } = stage;
    const [dataDir, copy] = [cluster.dataDir(victim), path.join(cluster.directory, "copy")];
    await cluster.kill(victim);
    copyFiles(dataDir, copy);
    cluster.launch(victim);
    await serves(stage, victim);
    await pause(4000 * scale);
    await cluster.kill(victim);
    empty(dataDir);
    copyFiles(copy, dataDir);
    fs.rmSync(copy, { recursive: true });
    assert.ok(await startsAnew(stage), `${victim} is rejected with an older copy of its disk`);
  },

  // Each member loses a different value, so no member has the whole state, but every value still has two good copies.
  async "damaged-values"(stage) {
    const { cluster, name, note } = stage;
    const values = NAMES.map((node) => {
      return { node, key: `${name}/damaged/${node}`, text: randomText(VALUE_BYTES) };
    });
    await using q = connect(cluster.endpoints());
    for (const { key, text } of values) await patiently("etcd stores", () => q.put(key, text));
    // A node buffers new values, and a defragmentation makes it write them to its file.
    for (const node of NAMES) {
      await patiently(`${node} writes its values`, async () => {
        await cluster.caughtUp(...NAMES);
        const url = `http://${cluster.etcd(node)}/v3/maintenance/defragment`;
        const response = await fetch(url, { method: "POST", body: "{}" });
        if (!response.ok) throw new Error(await response.text());
      });
    }
    await cluster.killAll();
    for (const { node, text } of values) {
      const damaged = filesOf(cluster.dataDir(node), ".mdb").filter((file) => spoil(file, text));
      if (damaged.length === 0) note("a value to be damaged was not on disk");
      cluster.launch(node);
    }
    for (const node of NAMES) {
      await using reader = connect(cluster.etcd(node));
      for (const { key, text } of values) {
        const found = await patiently(`${node} returns ${key}`, () => reader.get(key));
        assert.ok(found === text, `${node} returns the value that was stored in ${key}`);
      }
    }
  },

  async "damaged-checkpoint"(stage) {
    const { cluster, victim, note } = stage;
    await cluster.kill(victim);
    const checkpoints = filesOf(cluster.dataDir(victim), ".ckpt");
    if (checkpoints.length === 0) note("there was no checkpoint to damage");
    else flipBit(checkpoints[Math.floor(Math.random() * checkpoints.length)]!);
    if (await startsAnew(stage)) note("a damaged directory was set aside");
  },
};

/**
 * Starts the damaged node as systemd or Kubernetes would. If the node exits because its data directory was rejected, it
 * is started again. On that second start the node moves the directory aside. Resolves to whether the second start was
 * needed.
 */
async function startsAnew({ cluster, victim }: Stage): Promise<boolean> {
  const first = cluster.launch(victim);
  await patiently(`${victim} serves or ends`, async () => {
    if (!first.isEnded && !(await cluster.status(victim)).healthy) throw new Error("it does neither");
  });
  if (!first.isEnded) return false;
  assert.equal(await first.exited, TRY_AGAIN, `${victim} asks for a restart:\n${first.stderr.slice(-2000)}`);
  cluster.launch(victim);
  return true;
}

function serves({ cluster }: Stage, name: NodeName): Promise<void> {
  return patiently(`${name} serves`, async () => {
    if (!(await cluster.status(name)).healthy) throw new Error("it is not healthy");
  });
}

function randomText(length: number): string {
  return randomBytes(length / 2).toString("hex");
}

/** Flips one bit of a text in a file. Returns whether the file contains the text. */
function spoil(file: string, text: string): boolean {
  const at = fs.readFileSync(file).indexOf(text);
  if (at < 0) return false;
  const descriptor = fs.openSync(file, "r+");
  fs.writeSync(descriptor, Uint8Array.of(text.charCodeAt(0) ^ 0x10), 0, 1, at);
  fs.closeSync(descriptor);
  return true;
}

function filesOf(directory: string, suffix: string): readonly string[] {
  return fs
    .readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(suffix) && !file.startsWith("set-aside-"))
    .map((file) => path.join(directory, file));
}

/** Deletes a directory's contents. The directory itself stays, because a disk may be mounted there. */
function empty(directory: string): void {
  for (const entry of fs.readdirSync(directory)) {
    fs.rmSync(path.join(directory, entry), { recursive: true });
  }
}

function copyFiles(from: string, to: string): void {
  fs.cpSync(from, to, { recursive: true, filter: (file) => !fs.statSync(file).isSocket() });
}
