/** Reads ZooKeeper's transaction logs (`version-2/log.ZXID`), which hold the changes made since a snapshot began. */

import { MalformedInput } from "@quorate/kernel";

import { JuteReader } from "../wire/reader.ts";
import type { Lifetime } from "../state/data-tree.ts";
import { Op } from "../state/requests.ts";
import { readSessionId, type SessionId } from "../state/session-id.ts";
import { adler32 } from "./adler32.ts";
import type { ImportedTree } from "./imported-tree.ts";
import { readAcl } from "./snapshot-file.ts";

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

interface Header {
  readonly session: SessionId;
  readonly zxid: number;
  readonly timeMs: number;
}

/**
 * Applies a log file's transactions with zxids above `after` and up to `last` to the tree. A file ends with zeros, or after a crash with
 * an incomplete transaction.
 * @throws MalformedInput
 */
export function applyTransactionLog(
  bytes: Uint8Array,
  tree: ImportedTree,
  after: number,
  last: number = Infinity,
): void {
  if (new JuteReader(bytes).int() !== MAGIC) {
    throw new MalformedInput("this is not a ZooKeeper transaction log");
  }
  const input = new JuteReader(bytes, HEADER_BYTES);
  while (input.left > 12) {
    const checksum = input.long();
    const length = input.int();
    const start = input.offset;
    if (length <= 0 || bytes[start + length] !== END) return;
    if (adler32(bytes.subarray(start, start + length)) !== checksum) {
      const zxid = `0x${tree.zxid.toString(16)}`;
      throw new MalformedInput(
        `the transaction log is damaged after zxid ${zxid}: use the data directory of another server`,
      );
    }
    const entry = new JuteReader(bytes, start, start + length);
    const [session] = [readSessionId(entry), entry.int()];
    const header = { session, zxid: entry.long(), timeMs: entry.long() };
    const type = entry.int();
    if (header.zxid > last) return;
    if (header.zxid > after) apply(type, entry, header, tree);
    tree.zxid = Math.max(tree.zxid, header.zxid);
    input.offset = start + length + 1;
  }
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
      tree.sessions.delete(header.session);
      // Since 3.6 this transaction lists the session's ephemeral nodes. Deleting them changes their parents' `pzxid`.
      if (entry.left === 0) return;
      for (const path of entry.vector((item) => item.text())) tree.delete(path, zxid);
      return;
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
