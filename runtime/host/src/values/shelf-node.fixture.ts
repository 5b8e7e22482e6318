/** A node with a {@link Shelf}, and values for it that tell which write they are of. */

import { Shelf } from "@quorate/consensus/conformance";

import type { Group } from "../group.ts";
import { Node } from "../node.ts";
import type { NodeOptions } from "../node-options.ts";

export const KEYS = 4;

export interface ShelfNode {
  readonly node: Node;
  readonly shelf: Shelf;
  readonly group: Group<number>;
}

export function shelfNode(
  dataDir: string,
  options: Partial<NodeOptions> = {},
  names: readonly string[] = ["n1"],
): ShelfNode {
  const members = new Map(names.map((name) => [name, { host: "127.0.0.1", port: 0 }]));
  const onFatal = (error: unknown): void => {
    throw error;
  };
  const node = new Node({
    name: "n1",
    members,
    dataDir,
    segmentBytes: 1 << 18,
    onFatal,
    ...options,
  });
  return addShelf(node);
}

export function addShelf(node: Node): ShelfNode {
  const shelf = new Shelf();
  const replica = { checkpointBytes: 2 << 20, keepBytes: 1000 };
  return { node, shelf, group: node.replicate({ id: 1, name: "shelf", machine: shelf, replica }) };
}

/** The command of the n-th write. */
export function write(n: number, keys: number = KEYS, length: number = 50_000): Uint8Array {
  const command = Buffer.alloc(length, `write ${n};`);
  command.writeUInt8(n % keys, 0);
  command.writeUInt32LE(n, 1);
  return new Uint8Array(command);
}

/** The last write that a shelf has; -1 if it has none. */
export function lastWrite(shelf: Shelf): number {
  const values = Array.from({ length: KEYS }, (_, key) => shelf.get(key));
  return Math.max(...values.map((value) => (value ? Buffer.from(value).readUInt32LE(1) : -1)));
}
