/** A test node with a {@link BlobMap} state machine, and commands whose values reveal which write they came from. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { BlobMap } from "@quorate/consensus/conformance";
import type { Address } from "@quorate/net";
import { atEnd } from "@quorate/testkit/cleanup";

import type { Group } from "../../core/group/group.ts";
import { Node } from "../node.ts";
import type { NodeOptions } from "../node-options.ts";

export const KEYS = 4;

export interface BlobMapNode {
  readonly node: Node;
  readonly blobs: BlobMap;
  readonly group: Group<number>;
}

export function blobMapNode(
  dataDir: string,
  options: Partial<NodeOptions> = {},
  names: readonly string[] = ["n1"],
): BlobMapNode {
  const members = new Map(names.map((name) => [name, { host: "127.0.0.1", port: 0 }]));
  const onFatal = (error: unknown): void => {
    throw error;
  };
  const node = new Node({ name: "n1", members, dataDir, segmentBytes: 1 << 18, onFatal, ...options });
  return addBlobMap(node);
}

export function addBlobMap(node: Node): BlobMapNode {
  const blobs = new BlobMap();
  const replica = { checkpointBytes: 2 << 20, keepBytes: 1000 };
  return { node, blobs, group: node.replicate({ id: 1, name: "blobs", machine: blobs, replica }) };
}

/** The command of the n-th write. */
export function write(n: number, keys: number = KEYS, length: number = 50_000): Uint8Array {
  const command = Buffer.alloc(length, `write ${n};`);
  command.writeUInt8(n % keys, 0);
  command.writeUInt32LE(n, 1);
  return new Uint8Array(command);
}

/** Returns the number of the last write that a `BlobMap` contains, or -1 if it has none. */
export function lastWrite(blobs: BlobMap): number {
  const values = Array.from({ length: KEYS }, (_, key) => blobs.get(key));
  return Math.max(...values.map((value) => (value ? Buffer.from(value).readUInt32LE(1) : -1)));
}

/** The disk space that a value of 50,000 bytes takes, in whole pages. */
export const VALUE_BYTES: number = 13 * 4096;

export async function started(
  t: TestContext,
  ...parameters: Parameters<typeof blobMapNode>
): Promise<BlobMapNode & { readonly address: Address }> {
  const member = blobMapNode(...parameters);
  atEnd(t, () => member.node.stop({ graceMs: 0 }));
  return { ...member, address: await member.node.start() };
}

export function databases(dataDir: string): readonly string[] {
  const directory = path.join(dataDir, "values");
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names.filter((name) => name.endsWith(".mdb")).map((name) => path.join(directory, name));
}

/** Asserts that the `BlobMap` holds the latest writes up to number `last`. */
export async function assertWrites({ group, blobs }: BlobMapNode, last: number, keys: number = KEYS): Promise<void> {
  await group.read("linearizable");
  for (let n = last; n >= 0 && n > last - keys; n--) {
    assert.deepEqual(blobs.get(n % keys), write(n, keys));
  }
}
