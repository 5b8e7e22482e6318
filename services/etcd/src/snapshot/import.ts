/** Snapshots that `etcdctl snapshot save` has made: the database of an etcd, followed by its SHA-256. */

import { createHash } from "node:crypto";
import fs from "node:fs";

import { type ImportedSnapshot } from "@quorate/service";

import { EtcdStore } from "../state/store.ts";
import type { BoltSource } from "./bolt-reader.ts";

/** At this offset, every database of etcd has the same four bytes. */
const MAGIC_OFFSET = 16;
const MAGIC = 0xed_0c_da_ed;
const HASH_BYTES = 32;
const SLICE_BYTES = 1 << 20;

function isEtcdSnapshot(file: string): boolean {
  return withFile(file, ({ size, read }) => {
    const isLongEnough = size >= MAGIC_OFFSET + 4;
    return isLongEnough && Buffer.from(read(MAGIC_OFFSET, 4)).readUInt32LE() === MAGIC;
  });
}

/** Undefined if the file has another format. @throws Error if the snapshot is damaged. */
export function importSnapshot(file: string): ImportedSnapshot | undefined {
  if (!isEtcdSnapshot(file)) return undefined;
  const store = new EtcdStore();
  const id = withFile(file, (source) => {
    const database = { size: source.size - HASH_BYTES, read: source.read };
    const hash = hashOf(database);
    // A database without a hash was copied from a directory. The last writes may only be in the log beside it.
    if (!hash.equals(source.read(database.size, HASH_BYTES))) {
      throw new Error("wrong checksum, or not made by etcdctl snapshot save");
    }
    // Each member that restores the file gets the same key for tokens of users, which does not follow from its id.
    store.load(database, createHash("sha256").update("tokens").update(hash).digest("hex"));
    return hash.toString("hex", 0, 6);
  });
  return { id, machine: store };
}

function hashOf({ size, read }: BoltSource): Buffer {
  const hash = createHash("sha256");
  for (let at = 0; at < size; at += SLICE_BYTES) {
    hash.update(read(at, Math.min(SLICE_BYTES, size - at)));
  }
  return hash.digest();
}

function withFile<T>(file: string, use: (source: BoltSource) => T): T {
  const descriptor = fs.openSync(file, "r");
  try {
    const { size } = fs.fstatSync(descriptor);
    const read = (offset: number, length: number): Uint8Array => {
      const bytes = Buffer.alloc(length);
      fs.readSync(descriptor, bytes, 0, length, offset);
      return bytes;
    };
    return use({ size, read });
  } finally {
    fs.closeSync(descriptor);
  }
}
