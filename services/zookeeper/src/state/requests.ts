/** Decodes and classifies write requests: their opcodes, their records, and the create modes of new nodes. */

import { MalformedInput } from "@quorate/kernel";

import type { JuteReader } from "../wire/reader.ts";
import { type Acl, type AclEntry, OPEN_ACL } from "./acl.ts";
import type { Lifetime } from "./data-tree.ts";
import type { SessionId } from "./session-id.ts";

/** Operations that change the tree, by their protocol number. */
export const Op = {
  create: 1,
  delete: 2,
  setData: 5,
  setAcl: 7,
  check: 13,
  multi: 14,
  create2: 15,
  createContainer: 19,
  createTtl: 21,
} as const;

export const WRITE_OPS: ReadonlySet<number> = new Set(Object.values(Op));
export const CREATIONS: ReadonlySet<number> = new Set([Op.create, Op.create2, Op.createContainer, Op.createTtl]);
/** Operations that are allowed in a `multi`. */
const PARTS: ReadonlySet<number> = new Set([...CREATIONS, Op.delete, Op.setData, Op.check]);

/** A decoded request with one of the opcodes in {@link CREATIONS}. */
export interface Creation {
  readonly op: number;
  readonly path: string;
  readonly data: string | undefined;
  readonly acl: Acl;
  /** The create mode. A valid one is an index into {@link MODES}. */
  readonly flags: number;
  /** Time to live in milliseconds, or a negative number for none. */
  readonly ttlMs: number;
}

/** ZooKeeper's create modes, indexed by the `flags` of a create request. */
const MODES: readonly { readonly type?: Lifetime["type"]; readonly sequential: boolean }[] = [
  { sequential: false },
  { type: "ephemeral", sequential: false },
  { sequential: true },
  { type: "ephemeral", sequential: true },
  { type: "container", sequential: false },
  { type: "ttl", sequential: false },
  { type: "ttl", sequential: true },
];
/** The longest time to live that ZooKeeper's encoding allows, in milliseconds. */
const LONGEST_TTL_MS = 0xff_ffff_ffff;

/**
 * {@link OPEN_ACL} as clients encode it. Most nodes have it, and comparing its bytes is much faster than decoding them.
 */
const OPEN_ACL_BYTES = new TextEncoder().encode("\0\0\0\x01\0\0\0\x1f\0\0\0\x05world\0\0\0\x06anyone");

export function readCreation(op: number, record: JuteReader): Creation {
  const path = record.text();
  const data = record.binary();
  const acl = record.skipIf(OPEN_ACL_BYTES) ? OPEN_ACL : record.vector(readAclEntry);
  const flags = record.int();
  return { op, path, data, acl, flags, ttlMs: op === Op.createTtl ? record.long() : -1 };
}

export function readAclEntry(record: JuteReader): AclEntry {
  // Read the permissions as unsigned, because snapshots cannot store a negative number here.
  return { permissions: record.int() >>> 0, scheme: record.text(), id: record.text() };
}

/** Adjusts a create request inside a `multi`, where its flags take precedence over its opcode. */
export function inMulti(creation: Creation): Creation {
  const type = MODES[creation.flags]?.type;
  if (type === "container") return { ...creation, op: Op.createContainer, ttlMs: -1 };
  if (type === "ttl" || creation.op !== Op.createTtl) return creation;
  return { ...creation, op: Op.create, ttlMs: -1 };
}

/**
 * Returns what kind of node a create request asks for, or undefined if its flags are invalid or do not fit its time to
 * live.
 */
export function kindOf(
  { op, flags, ttlMs }: Creation,
  session: SessionId,
): { readonly sequential: boolean; readonly lifetime: Lifetime | undefined } | undefined {
  const mode = MODES[flags];
  if (mode === undefined) return undefined;
  const { type, sequential } = mode;
  if (type === "ttl") {
    const isValid = ttlMs > 0 && ttlMs <= LONGEST_TTL_MS;
    return isValid ? { sequential, lifetime: { type, ttlMs } } : undefined;
  }
  if (ttlMs >= 0) return undefined;
  // Only the request's opcode makes a node a container. The flags alone do not.
  if (op === Op.createContainer) return { sequential, lifetime: { type: "container" } };
  return { sequential, lifetime: type === "ephemeral" ? { type, session } : undefined };
}

/** The type of the next operation in a `multi`; undefined after the last. */
export function readMultiHeader(record: JuteReader): number | undefined {
  const type = record.int();
  const done = record.boolean();
  record.int();
  return done ? undefined : type;
}

/**
 * What the gateway needs to know about a write before it enters the log: whether it is malformed, only deletes or
 * checks nodes, creates an ephemeral node, or makes some other change.
 */
type WriteKind = "malformed" | "removal" | "ephemeral" | "other";

/** Consumes one entry of an access control list. It is not called for the open list. */
type OnAclEntry = (record: JuteReader) => void;

/**
 * Classifies a write request without applying it.
 * @param record - The record of an operation `op`.
 */
export function classifyWrite(op: number, record: JuteReader, onEntry?: OnAclEntry): WriteKind {
  try {
    if (op !== Op.multi) return partOf(op, skipRecord(op, record, onEntry));
    let kind: WriteKind = "removal";
    for (let type = readMultiHeader(record); type !== undefined; type = readMultiHeader(record)) {
      if (!PARTS.has(type)) return "malformed";
      const flags = skipRecord(type, record, onEntry);
      const mode = MODES[flags];
      // ZooKeeper checks these flags while it decodes the request.
      if (type !== Op.createTtl && (mode === undefined || mode.type === "ttl")) return "malformed";
      const part = partOf(type, flags);
      if (part !== "removal" && kind !== "ephemeral") kind = part;
    }
    return kind;
  } catch (error) {
    if (error instanceof MalformedInput) return "malformed";
    throw error;
  }
}

/** Whether a well-formed write request creates a node with a time to live. */
export function createsTtlNode(op: number, record: JuteReader): boolean {
  if (op !== Op.multi) return op === Op.createTtl;
  for (let type = readMultiHeader(record); type !== undefined; type = readMultiHeader(record)) {
    if (MODES[skipRecord(type, record)]?.type === "ttl") return true;
  }
  return false;
}

function partOf(op: number, flags: number): WriteKind {
  if (MODES[flags]?.type === "ephemeral") return "ephemeral";
  return op === Op.delete || op === Op.check ? "removal" : "other";
}

/** Skips the record of an operation. Returns the flags of a creation, 0 otherwise. */
export function skipRecord(op: number, record: JuteReader, onEntry: OnAclEntry = skipAclEntry): number {
  record.skip();
  const isCreation = CREATIONS.has(op);
  if (op === Op.setData || isCreation) record.skip();
  if ((op === Op.setAcl || isCreation) && !record.skipIf(OPEN_ACL_BYTES)) record.vector(onEntry);
  const flagsOrVersion = record.int();
  if (op === Op.createTtl) record.long();
  return isCreation ? flagsOrVersion : 0;
}

function skipAclEntry(record: JuteReader): void {
  record.int();
  record.skip();
  record.skip();
}
