/**
 * Imports etcd's snapshots. A file from `etcdctl snapshot save` is etcd's database followed by its SHA-256. The
 * database alone is also accepted, in the place where `etcdutl snapshot restore` has put it.
 */

import { createHash } from "node:crypto";
import { join } from "node:path";

import { type ImportedSnapshot } from "@quorate/service";

import { EtcdStore } from "../state/store.ts";
import { BoltReader, type BoltSource } from "./bolt-reader.ts";
import { readRestoredDirectory } from "./restored-directory.ts";
import { SnapshotFile } from "./snapshot-file.ts";

/** At this offset, every database of etcd has the same four bytes. */
const MAGIC_OFFSET = 16;
const MAGIC = 0xed_0c_da_ed;
const HASH_BYTES = 32;
const SLICE_BYTES = 1 << 20;

function isEtcdSnapshot(source: BoltSource): boolean {
  const isLongEnough = source.size >= MAGIC_OFFSET + 4;
  return isLongEnough && Buffer.from(source.read(MAGIC_OFFSET, 4)).readUInt32LE() === MAGIC;
}

/**
 * Loads an etcd snapshot into a new store, which reads its large values from the file. Returns undefined if the file
 * has another format.
 * @throws Error if the snapshot is damaged.
 */
export function importSnapshot(path: string): ImportedSnapshot | undefined {
  const file = new SnapshotFile(path);
  if (!isEtcdSnapshot(file)) return undefined;
  const restored = readRestoredDirectory(join(path, "..", ".."));
  const isRestored = restored?.database === join(path);
  const database = { size: file.size - (isRestored ? 0 : HASH_BYTES), read: file.read.bind(file) };
  const hash = isRestored ? hashOfRows(database, restored.clusterId) : hashOf(database);
  // Require a checksum unless etcdutl has restored the database. A database without one was copied from a data
  // directory, and may lack the last writes, which were only in etcd's log.
  if (!isRestored && !hash.equals(file.read(database.size, HASH_BYTES))) {
    throw new Error("wrong checksum, or not made by etcdctl snapshot save");
  }
  // Derive the key for signing users' tokens from the snapshot's hash, so that all members that restore the file get
  // the same key. The snapshot's id reveals only six bytes of that hash, too few to compute the key.
  const secret = createHash("sha256").update("tokens").update(hash).digest("hex");
  const store = new EtcdStore();
  store.load(database, secret, file.disk);
  return { id: hash.toString("hex", 0, 6), machine: store };
}

function hashOf({ size, read }: BoltSource): Buffer {
  const hash = createHash("sha256");
  for (let at = 0; at < size; at += SLICE_BYTES) {
    hash.update(read(at, Math.min(SLICE_BYTES, size - at)));
  }
  return hash.digest();
}

/**
 * Hashes the database's rows. Unlike a hash of its pages, the result is the same on all members that have restored the
 * same snapshot.
 */
function hashOfRows(source: BoltSource, clusterId: string): Buffer {
  const hash = createHash("sha256").update(clusterId);
  const database = new BoltReader(source);
  for (const bucket of ["key", "lease", "meta", "auth", "authUsers", "authRoles"]) {
    for (const { key, value } of database.rows(bucket)) hash.update(key).update(value);
  }
  return hash.digest();
}
