/** Reads ZooKeeper's transaction logs (`version-2/log.ZXID`), which hold the changes made since a snapshot began. */

import { MalformedInput } from "@quorate/kernel";

import { JuteReader } from "../wire/reader.ts";
import type { Lifetime } from "../state/data-tree.ts";
import { Op } from "../state/requests.ts";
import { readSessionId, type SessionId } from "../state/session-id.ts";
import { adler32 } from "./adler32.ts";
import { ChunkedInput, RECORD_BYTES } from "./chunked-input.ts";
import type { ImportedTree } from "./imported-tree.ts";
import { DIGEST_VERSION, readAcl } from "./snapshot-file.ts";

/** The file's first four bytes, "ZKLG". */
const MAGIC = 0x5a4b4c47;
const HEADER_BYTES = 16;
/** The byte after each complete transaction. */
const END = 0x42;
const RECONFIG = 16;
const DELETE_CONTAINER = 20;
const ERROR = -1;
const CREATE_SESSION = -10;
const CLOSE_SESSION = -11;
/** Size of the digest of the tree that follows each transaction since 3.6, unless `digest.enabled` is false. */
const DIGEST_BYTES = 12;

interface Header {
  readonly session: SessionId;
  readonly zxid: number;
  readonly timeMs: number;
}

export interface Transaction extends Header {
  readonly type: number;
  /** The fields after the header, which depend on the type. */
  readonly body: JuteReader;
}

/**
 * Reads the transactions of a log file. A file ends with zeros. If its server was killed or is still running, it may
 * end anywhere, even within its header.
 * @throws MalformedInput
 */
export async function* readTransactionLog(file: Uint8Array | AsyncIterable<Uint8Array>): AsyncIterable<Transaction> {
  const input = new ChunkedInput(file);
  if ((await input.left()) < HEADER_BYTES) return;
  const [magic] = await input.read((header) => [header.int(), header.int(), header.long()]);
  if (magic !== MAGIC) throw new MalformedInput("this is not a ZooKeeper transaction log");
  for (;;) {
    const frame = await input.read((record) => [record.long(), record.int()] as const).catch(ignoreEnd);
    const [checksum, length = 0] = frame ?? [];
    if (length === 0) return;
    if (length < 0 || length >= RECORD_BYTES) throw new MalformedInput("a transaction is damaged, or too large");
    const bytes = await input.read((record) => record.raw(length + 1)).catch(ignoreEnd);
    if (bytes?.[length] !== END) return;
    if (adler32(bytes.subarray(0, length)) !== checksum) throw new MalformedInput("a transaction's checksum differs");
    const body = new JuteReader(bytes, 0, length);
    const [session] = [readSessionId(body), body.int()];
    yield { session, zxid: body.long(), timeMs: body.long(), type: body.int(), body };
  }
}

function ignoreEnd(error: unknown): undefined {
  if (!(error instanceof MalformedInput)) throw error;
}

/**
 * Returns the lower 32 bits of the digest that the leader's tree had after this transaction, if the log has it.
 * @param digest - The digest before it. A failed request has none of its own.
 * @throws MalformedInput
 */
export function applyTransaction(transaction: Transaction, tree: ImportedTree, digest?: number): number | undefined {
  const { type, body, zxid } = transaction;
  apply(type, body, transaction, tree);
  tree.zxid = Math.max(tree.zxid, zxid);
  if (body.left !== DIGEST_BYTES) return type === ERROR ? digest : undefined;
  const [version, , low] = [body.int(), body.int(), body.int()];
  return version === DIGEST_VERSION ? low >>> 0 : undefined;
}

function apply(type: number, entry: JuteReader, header: Header, tree: ImportedTree): void {
  const { zxid, timeMs } = header;
  switch (type) {
    case Op.create:
    case Op.create2:
    case Op.createContainer:
    case Op.createTtl:
      return create(type, entry, header, tree);
    case Op.delete:
    case DELETE_CONTAINER:
      return tree.delete(entry.text(), zxid);
    case CREATE_SESSION:
      tree.sessions.set(header.session, entry.int());
      return;
    case CLOSE_SESSION:
      for (const path of listedNodes(entry)) tree.delete(path, zxid);
      return tree.closeSession(header.session, zxid);
    case Op.setData:
    case RECONFIG: {
      const node = tree.nodes.get(entry.text());
      const changes = { data: entry.binary(), version: entry.int(), mzxid: zxid, mtime: timeMs };
      if (node !== undefined) Object.assign(node, changes);
      return;
    }
    case Op.setAcl: {
      const node = tree.nodes.get(entry.text());
      const changes = { acl: readAcl(entry), aversion: entry.int() };
      if (node !== undefined) Object.assign(node, changes);
      return;
    }
    case Op.multi:
      return applyMulti(entry, header, tree);
    default:
    // Failed requests are logged too, but change nothing.
  }
}

/**
 * Returns the ephemeral nodes that the end of a session lists. The list exists since 3.6, unless
 * `closeSessionTxn.enabled` is false. It matters for a node that was deleted while the snapshot was written, because
 * the snapshot may then lack the node and still have its parent's former `pzxid`.
 */
function listedNodes(entry: JuteReader): readonly string[] {
  if (entry.left === 0) return [];
  // A digest begins with its version, which is 2. A list of the same size has room for only one path.
  const isDigest = entry.left === DIGEST_BYTES && entry.slice(entry.offset, entry.end).int() !== 1;
  return isDigest ? [] : entry.vector((item) => item.text());
}

/** A `multi` that failed is logged, too: it contains an error and had no effect. */
function applyMulti(entry: JuteReader, header: Header, tree: ImportedTree): void {
  const parts: { readonly type: number; readonly start: number; readonly end: number }[] = [];
  for (let left = entry.int(); left > 0; left--) {
    const type = entry.int();
    const length = entry.int();
    parts.push({ type, start: entry.offset, end: entry.offset + length });
    entry.offset += length;
  }
  if (parts.some(({ type }) => type === ERROR)) return;
  for (const { type, start, end } of parts) apply(type, entry.slice(start, end), header, tree);
}

function create(type: number, entry: JuteReader, header: Header, tree: ImportedTree): void {
  const path = entry.text();
  const data = entry.binary();
  const acl = readAcl(entry);
  const isPlain = type === Op.create || type === Op.create2;
  const isEphemeral = isPlain && entry.boolean();
  // Servers before 3.4 do not log the parent's counter.
  const created = entry.left >= 4 ? entry.int() : -1;
  let lifetime: Lifetime | undefined;
  if (isEphemeral) lifetime = { type: "ephemeral", session: header.session };
  if (type === Op.createContainer) lifetime = { type: "container" };
  if (type === Op.createTtl) lifetime = { type: "ttl", ttlMs: entry.long() };
  tree.create(path, { data, acl, lifetime }, created, header);
}
