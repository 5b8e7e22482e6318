/**
 * Reads and writes ZooKeeper's snapshot files (`version-2/snapshot.ZXID`).
 *
 * A file has a header, the sessions, the numbered access control lists, the nodes with parents before their children,
 * and a checksum. Since 3.6 a digest of the tree follows, and since 3.9 the last zxid. Both are optional, depending on
 * the server's configuration, and each ends with its own checksum.
 */

import { crc32 } from "node:zlib";

import { Values } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";

import { writeAcl } from "../client/requests.ts";
import type { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { type Acl, OPEN_ACL } from "../state/acl.ts";
import type { FullRecord, Lifetime } from "../state/data-tree.ts";
import { inMatchingForm } from "../state/ip-addresses.ts";
import { contentOf } from "../state/node-data.ts";
import { ROOT } from "../state/paths.ts";
import { readSessionId, type SessionId, sessionIdOf, writeSessionId } from "../state/session-id.ts";
import type { Session } from "../state/sessions.ts";
import { CONFIG_NODE } from "../state/store.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import { ChunkedInput } from "./chunked-input.ts";
import { ImportedTree } from "./imported-tree.ts";
import type { Spool } from "./spool.ts";

/** The file's first four bytes, "ZKSN". */
const MAGIC = 0x5a4b534e;
const VERSION = 2;
/** The number that stands for the open ACL, which the file does not list. */
const OPEN_LIST = -1;
/** ZooKeeper marks containers and TTL nodes with these values in the upper 32 bits of `ephemeralOwner`. */
const CONTAINER = 0x8000_0000 | 0;
const TTL = 0xff00_0000 | 0;
const TWO_32 = 0x1_0000_0000;
/** Approximate bytes that are written in one turn of the event loop, so that heartbeats are not delayed. */
const PIECE_BYTES = 1 << 20;
const PIECE_READS = 16;
/** Size of the trailer that ends each section of the file: a checksum of all bytes before it, and the string `/`. */
const SEAL_BYTES = 13;
const DIGEST_BYTES = 20 + SEAL_BYTES;
const ZXID_BYTES = 8 + SEAL_BYTES;
export const DIGEST_VERSION = 2;

export interface ReadOptions {
  /** A temporary file for large node data. Without it, all data stays in memory. */
  readonly spool?: Spool;
  /** Whether TTL nodes may be marked as in ZooKeeper 3.5.3, which the setting `emulate353TTLNodes` says. */
  readonly hasOldTtlNodes?: boolean;
  /**
   * Skips the comparison of the converted tree with the checksum (the _digest_) that ZooKeeper logs with each
   * transaction. The operator asks for this with `digest.enabled=false`.
   */
  readonly ignoresDigests?: boolean;
}

export interface WriteOptions {
  /**
   * Appended to the file for the AdminServer's `restore` command, which gets no file name to take the zxid from.
   * ZooKeeper 3.9 with `digest.enabled=false` can only read a file without it.
   */
  readonly lastZxid?: number | undefined;
  /** The store of large data that the records refer to. */
  readonly values?: Values;
  /** The sessions that own the ephemeral nodes among the records. */
  readonly sessions?: readonly Session[];
}

/**
 * Reads a snapshot file, spread over several turns of the event loop.
 * @throws MalformedInput
 */
export async function readSnapshotFile(
  file: Uint8Array | AsyncIterable<Uint8Array>,
  { spool, hasOldTtlNodes = false }: ReadOptions = {},
): Promise<ImportedTree> {
  const input = new ChunkedInput(file);
  const int = (): Promise<number> => input.read((record) => record.int());
  const long = (): Promise<number> => input.read((record) => record.long());
  if ((await int()) !== MAGIC) throw new MalformedInput("this is not a ZooKeeper snapshot");
  if ((await int()) !== VERSION) throw new MalformedInput("the snapshot has an unknown version");
  await long();
  const tree = new ImportedTree();
  for (let left = await int(); left > 0; left--) {
    tree.sessions.set(await input.read(readSessionId), await int());
  }
  const lists = new Map<number, Acl>([[OPEN_LIST, OPEN_ACL]]);
  for (let left = await int(); left > 0; left--) lists.set(await long(), await input.read(readAcl));
  for (let next = await input.read(readNode); next !== undefined; next = await input.read(readNode)) {
    const { path, data, list, owner, fields } = next;
    const lifetime = lifetimeOf(owner, tree.sessions, hasOldTtlNodes);
    tree.put(path || ROOT, { data: spool?.keep(data) ?? data, acl: lists.get(list), lifetime, ...fields });
    // ZooKeeper takes the `mzxid` of its configuration from the name of the dynamic file, and not from a transaction.
    if (path !== CONFIG_NODE) tree.zxid = Math.max(tree.zxid, fields.mzxid, fields.pzxid);
  }
  await checkSeal(input);
  if ((await input.left()) === DIGEST_BYTES + ZXID_BYTES) {
    await input.read((record) => (record.offset += DIGEST_BYTES));
  }
  if ((await input.left()) === ZXID_BYTES) {
    tree.zxid = Math.max(tree.zxid, await long());
    await checkSeal(input);
  }
  return tree;
}

/** Reads the next node, or returns undefined at the marker that ends the nodes. */
function readNode(input: JuteReader) {
  const path = input.text();
  if (path === ROOT) return undefined;
  const [data, list] = [input.binary(), input.long()];
  const [czxid, mzxid, ctime, mtime] = [input.long(), input.long(), input.long(), input.long()];
  const [version, created, aversion] = [input.int(), input.int(), input.int()];
  const owner = [input.int(), input.int() >>> 0] as const;
  const pzxid = input.long();
  const times = { czxid, mzxid, pzxid, ctime, mtime };
  return { path, data, list, owner, fields: { ...times, version, aversion, created } };
}

async function checkSeal(input: ChunkedInput): Promise<void> {
  const checksum = input.checksum();
  if ((await input.read((record) => record.long())) !== checksum) {
    throw new MalformedInput("the snapshot is damaged: its checksum differs");
  }
  await input.read((record) => record.skip());
}

/** Writes a snapshot file in pieces. `records` must have parents first and include the root. */
export function* writeSnapshotFile(
  records: readonly FullRecord[],
  { lastZxid, values = new Values(), sessions = [] }: WriteOptions = {},
): IterableIterator<Uint8Array> {
  const out = new JuteWriter();
  let checksum = ADLER_START;
  const take = (): Uint8Array => {
    const piece = Uint8Array.from(out.take());
    checksum = adler32(piece, checksum);
    return piece;
  };
  function* seal(): IterableIterator<Uint8Array> {
    yield take();
    out.long(checksum);
    out.text(ROOT);
    yield take();
  }
  out.int(MAGIC);
  out.int(VERSION);
  out.long(-1);
  out.vector(sessions, (writer, { id, timeoutMs }) => {
    writeSessionId(writer, id);
    writer.int(timeoutMs);
  });
  const numbers = new Map<Acl, number>();
  for (const { acl } of records) numbers.getOrInsert(acl, numbers.size + 1);
  out.int(numbers.size);
  for (const [acl, number] of numbers) {
    out.long(number);
    writeAcl(out, acl);
  }
  let reads = 0;
  for (const { path, data, acl, longs, ints, lifetime } of records) {
    const [czxid = 0, mzxid = 0, pzxid = 0, ctime = 0, mtime = 0] = longs;
    const [version = 0, aversion = 0, created = 0] = ints;
    out.text(path === ROOT ? "" : path);
    out.binary(contentOf(values, data));
    out.long(numbers.get(acl)!);
    for (const value of [czxid, mzxid, ctime, mtime]) out.long(value);
    for (const value of [version, created, aversion]) out.int(value);
    writeLifetime(out, lifetime);
    out.long(pzxid);
    // Also yield after several disk reads, even if the output is still small, because those reads may be slow.
    if (out.length >= PIECE_BYTES || (typeof data === "object" && ++reads % PIECE_READS === 0)) yield take();
  }
  out.text(ROOT);
  yield* seal();
  if (lastZxid === undefined) return;
  // Write a dummy digest. ZooKeeper does not verify a digest whose zxid is 0.
  out.long(0);
  out.int(DIGEST_VERSION);
  out.long(0);
  yield* seal();
  out.long(lastZxid);
  yield* seal();
}

/**
 * Returns whether a tree has a digest, of which only the lower 32 bits are given. ZooKeeper adds up a checksum of each
 * node. It encodes the paths in the character set of its locale, which is usually UTF-8, or ASCII with "?" for all
 * else.
 */
export function hasDigest(tree: ImportedTree, digest: number): boolean {
  const spellings = [(path: string) => path, (path: string) => path.replaceAll(/[^ -~]/gu, "?")];
  return spellings.some((spell) => digestOf(tree, spell) === digest);
}

function digestOf(tree: ImportedTree, spell: (path: string) => string): number {
  const out = new JuteWriter();
  let sum = 0;
  for (const [path, { data = "", lifetime, ...stat }] of tree.nodes) {
    if (path.startsWith("/zookeeper/")) continue;
    out.raw(Buffer.from(path === ROOT ? "" : spell(path)));
    out.raw(Buffer.from(typeof data === "object" ? data.read() : data, "latin1"));
    for (const value of [stat.czxid, stat.mzxid, stat.pzxid, stat.ctime, stat.mtime]) out.long(value);
    for (const value of [stat.version, stat.created, stat.aversion]) out.int(value);
    writeLifetime(out, lifetime);
    sum = (sum + crc32(out.take())) >>> 0;
  }
  return sum;
}

export function readAcl(input: JuteReader): Acl {
  return input.vector((item) => {
    const [permissions, scheme, id] = [item.int() >>> 0, item.text(), item.text()];
    return { permissions, scheme, id: scheme === "ip" ? inMatchingForm(id) : id };
  });
}

/** Interprets a node's `ephemeralOwner`, which holds the owner's session id, a TTL, or the mark of a container. */
function lifetimeOf(
  [high, low]: readonly [number, number],
  sessions: ReadonlyMap<SessionId, number>,
  hasOldTtlNodes: boolean,
): Lifetime | undefined {
  if (high === 0 && low === 0) return undefined;
  if (high === CONTAINER && low === 0) return { type: "container" };
  const session = sessionIdOf(high, low);
  // A TTL begins with the bytes ff 00 00, and in ZooKeeper 3.5.3 with any negative byte. But a session id begins with
  // its server's number and the uptime of its machine, so it can look the same.
  const isTtl = ((high & ~0xff) === TTL || (hasOldTtlNodes && high < 0)) && !sessions.has(session);
  return isTtl ? { type: "ttl", ttlMs: (high & 0xff) * TWO_32 + low } : { type: "ephemeral", session };
}

function writeLifetime(out: JuteWriter, lifetime: Lifetime | undefined): void {
  if (lifetime?.type === "ephemeral") writeSessionId(out, lifetime.session);
  else if (lifetime?.type === "ttl") {
    out.int(TTL | Math.floor(lifetime.ttlMs / TWO_32));
    out.int(lifetime.ttlMs % TWO_32);
  } else {
    out.int(lifetime?.type === "container" ? CONTAINER : 0);
    out.int(0);
  }
}
