/**
 * Compares LevelDB, which stores our Ethereum chain, with lmdb, which stores the other services' values. Both get a
 * blockchain's workload: each block reads 300 trie nodes, and writes 1,000 new ones with one sync. A trie node's key is
 * its hash.
 *
 *     npm run bench -w bench -- chain-stores
 *
 * `QUORATE_BENCH_ROUNDS` is the number of blocks (300).
 */

import { createHash, randomBytes, randomInt } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { loadLmdb } from "@quorate/storage";
import { ClassicLevel } from "classic-level";

import { report, type Row } from "../report.ts";

const BLOCKS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 300);
const WRITES = 1000;
const READS = 300;
/** Sizes of three typical trie nodes: a full branch, a sparse branch, and an account's leaf. */
const NODE_BYTES = [532, 147, 110];

type Node = readonly [key: string, value: Uint8Array];

interface Database {
  get(key: string): unknown;
  /** Writes a batch of trie nodes, and resolves when they are durable. */
  write(nodes: readonly Node[]): Promise<unknown>;
  close(): Promise<void>;
}

function level(directory: string): Database {
  const database = new ClassicLevel<string, Uint8Array>(directory, { valueEncoding: "view" });
  const put = ([key, value]: Node) => ({ type: "put", key, value }) as const;
  return {
    get: (key) => database.get(key),
    write: (nodes) => database.batch(nodes.map(put), { sync: true }),
    close: () => database.close(),
  };
}

function lmdb(directory: string): Database {
  const options = { path: directory, encoding: "binary", overlappingSync: false } as const;
  const database = loadLmdb().open<Uint8Array, string>(options);
  return {
    get: (key) => database.get(key),
    write: (nodes) => database.batch(() => nodes.forEach(([key, value]) => void database.put(key, value))),
    close: () => database.close(),
  };
}

const keys = Array.from({ length: BLOCKS * WRITES }, (_, i) => `s${createHash("sha256").update(`${i}`).digest("hex")}`);
const noise = randomBytes(1 << 20);
const nodes = keys.map((key, i): Node => {
  const start = randomInt(noise.length - 1000);
  return [key, noise.subarray(start, start + NODE_BYTES[i % NODE_BYTES.length]!)];
});
const putBytes = nodes.reduce((sum, [key, value]) => sum + key.length + value.length, 0);

function writtenBytes(): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync("/proc/self/io", "utf8"))![1]);
}

async function measure(store: string, open: (directory: string) => Database): Promise<Row> {
  const directory = mkdtempSync(path.join(tmpdir(), "chain-stores-"));
  const database = open(directory);
  const [cpu, written] = [process.cpuUsage(), writtenBytes()];
  let writingMs = 0;
  for (let stored = 0; stored < nodes.length; stored += WRITES) {
    for (let i = 0; i < Math.min(READS, stored); i++) await database.get(keys[randomInt(stored)]!);
    const startMs = performance.now();
    await database.write(nodes.slice(stored, stored + WRITES));
    writingMs += performance.now() - startMs;
  }
  await database.close();
  const { user, system } = process.cpuUsage(cpu);
  const fileBytes = readdirSync(directory).reduce((sum, name) => sum + statSync(path.join(directory, name)).size, 0);
  rmSync(directory, { recursive: true });
  return {
    store,
    "CPU ms per block": ((user + system) / 1000 / BLOCKS).toFixed(1),
    "ms per write": (writingMs / BLOCKS).toFixed(1),
    "bytes written per byte": ((writtenBytes() - written) / putBytes).toFixed(1),
    "bytes on disk per byte": (fileBytes / putBytes).toFixed(2),
  };
}

report(`${BLOCKS} blocks of a chain`, [await measure("classic-level", level), await measure("lmdb", lmdb)]);
