/**
 * Write requests of clients. The checks are those of ZooKeeper's request processors in the same
 * order, so a client gets the same error when several apply. Each operation decodes its record from
 * the client's bytes.
 */

import { MalformedInput } from "@quorate/kernel";

import type { JuteReader } from "../wire/reader.ts";
import { type Acl, type Identity, isAllowed, Permission, resolveAcl } from "./acl.ts";
import type { DataTree, Lifetime, Moment } from "./data-tree.ts";
import { Code } from "./errors.ts";
import { Int, type Stat } from "./node-table.ts";
import { isValidPath, parentOf, ROOT } from "./paths.ts";
import type { Quotas } from "./quotas.ts";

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

/** Operations that are allowed in a `multi`. */
const PARTS: ReadonlySet<number> = new Set([
  Op.create,
  Op.delete,
  Op.setData,
  Op.check,
  Op.create2,
  Op.createContainer,
  Op.createTtl,
]);

/** The result of an operation. With any code but `ok`, nothing has changed. */
export interface Outcome {
  readonly code: Code;
  readonly op?: number | undefined;
  readonly path?: string | undefined;
  readonly stat?: Stat | undefined;
  /** One for each operation in a `multi`. */
  readonly parts?: readonly Outcome[] | undefined;
}

/** The connection that sent a request. */
export interface Caller {
  readonly session: number;
  readonly identities: readonly Identity[];
  /** Whether hard limits of quotas are enforced. */
  readonly enforcesQuotas: boolean;
}

/** The longest time to live that ZooKeeper's encoding allows, in milliseconds. */
const LONGEST_TTL_MS = 0xff_ffff_ffff;
/** Those that {@link Operations.apply} executes. */
export const WRITE_OPS: ReadonlySet<number> = new Set([
  Op.create,
  Op.create2,
  Op.createContainer,
  Op.createTtl,
  Op.delete,
  Op.setData,
  Op.setAcl,
  Op.check,
  Op.multi,
]);

const SPECIAL = new Set([ROOT, "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]);

export class Operations {
  private readonly tree: DataTree;
  private readonly quotas: Quotas;

  constructor(tree: DataTree, quotas: Quotas) {
    this.tree = tree;
    this.quotas = quotas;
  }

  /** @throws MalformedInput if the record is not valid for `op`. */
  apply(op: number, record: JuteReader, caller: Caller, at: Moment): Outcome {
    switch (op) {
      case Op.create:
      case Op.create2:
      case Op.createContainer:
      case Op.createTtl:
        return this.create(op, record, caller, at);
      case Op.delete:
        return this.delete(record, caller, at);
      case Op.setData:
        return this.setData(record, caller, at);
      case Op.setAcl:
        return this.setAcl(record, caller);
      case Op.check:
        return this.check(record, caller);
      case Op.multi:
        return this.multi(record, caller, at);
      default:
        return { code: Code.unimplemented };
    }
  }

  private create(op: number, record: JuteReader, caller: Caller, at: Moment): Outcome {
    const { tree } = this;
    const asked = record.text();
    const data = record.binary();
    const acl = record.vector(readAclEntry);
    const flags = record.int();
    const kind = kindOf(flags, op === Op.createTtl ? record.long() : undefined, caller.session);
    const parentPath = parentOf(asked);
    if (kind === undefined || parentPath === undefined) return refused(Code.badArguments);
    const granted = resolveAcl(acl, caller);
    if (granted === undefined) return refused(Code.invalidAcl);
    const parent = tree.find(parentPath);
    if (parent === undefined) return refused(Code.noNode);
    if (!this.allowed(parent, Permission.create, caller)) return refused(Code.noAuth);
    const number = tree.nodes.int(parent, Int.created);
    const path = kind.sequential ? asked + String(number).padStart(10, "0") : asked;
    if (!isValidPath(path)) return refused(Code.badArguments);
    if (tree.find(path) !== undefined) return refused(Code.nodeExists);
    if (tree.lifetimeAt(parent)?.type === "ephemeral") return refused(Code.noChildrenForEphemerals);
    const bytes = data?.length ?? 0;
    if (caller.enforcesQuotas && !this.quotas.allows(path, 1, bytes)) {
      return refused(Code.quotaExceeded);
    }
    const row = tree.create(path, data, granted, kind.lifetime, at);
    this.quotas.count(path, 1, bytes);
    return { code: Code.ok, op, path, stat: tree.stat(row) };
  }

  private delete(record: JuteReader, caller: Caller, { zxid }: Moment): Outcome {
    const { tree } = this;
    const path = record.text();
    const version = record.int();
    const parentPath = parentOf(path);
    if (parentPath === undefined || SPECIAL.has(path)) return refused(Code.badArguments);
    const parent = tree.find(parentPath);
    if (parent === undefined) return refused(Code.noNode);
    if (!this.allowed(parent, Permission.delete, caller)) return refused(Code.noAuth);
    const row = tree.find(path);
    if (row === undefined) return refused(Code.noNode);
    if (!isVersion(version, tree.nodes.int(row, Int.version))) return refused(Code.badVersion);
    if (tree.nodes.int(row, Int.children) > 0) return refused(Code.notEmpty);
    this.remove(row, zxid);
    return { code: Code.ok, op: Op.delete };
  }

  /** Deletes a node without checks of its version and access control list. */
  remove(row: number, zxid: number): void {
    const path = this.tree.nodes.pathAt(row)!;
    const bytes = this.tree.nodes.dataAt(row)?.length ?? 0;
    this.tree.delete(row, zxid);
    this.quotas.count(path, -1, -bytes);
  }

  private setData(record: JuteReader, caller: Caller, at: Moment): Outcome {
    const { tree } = this;
    const path = record.text();
    const data = record.binary();
    const version = record.int();
    const row = tree.find(path);
    if (row === undefined) return missing(path);
    if (!this.allowed(row, Permission.write, caller)) return refused(Code.noAuth);
    const more = (data?.length ?? 0) - (tree.nodes.dataAt(row)?.length ?? 0);
    if (caller.enforcesQuotas && !this.quotas.allows(path, 0, more)) {
      return refused(Code.quotaExceeded);
    }
    if (!isVersion(version, tree.nodes.int(row, Int.version))) return refused(Code.badVersion);
    tree.setData(row, data, at);
    this.quotas.count(path, 0, more);
    return { code: Code.ok, op: Op.setData, stat: tree.stat(row) };
  }

  private setAcl(record: JuteReader, caller: Caller): Outcome {
    const { tree } = this;
    const path = record.text();
    const acl = record.vector(readAclEntry);
    const version = record.int();
    const row = tree.find(path);
    if (row === undefined && !isValidPath(path)) return missing(path);
    const granted = resolveAcl(acl, caller);
    if (granted === undefined) return refused(Code.invalidAcl);
    if (row === undefined) return missing(path);
    if (!this.allowed(row, Permission.admin, caller)) return refused(Code.noAuth);
    if (!isVersion(version, tree.nodes.int(row, Int.aversion))) return refused(Code.badVersion);
    tree.setAcl(row, granted);
    return { code: Code.ok, op: Op.setAcl, stat: tree.stat(row) };
  }

  private check(record: JuteReader, caller: Caller): Outcome {
    const { tree } = this;
    const path = record.text();
    const version = record.int();
    const row = tree.find(path);
    if (row === undefined) return missing(path);
    if (!this.allowed(row, Permission.read, caller)) return refused(Code.noAuth);
    const matches = isVersion(version, tree.nodes.int(row, Int.version));
    return matches ? { code: Code.ok, op: Op.check } : refused(Code.badVersion);
  }

  /** Applies all operations with one zxid, or none of them. */
  private multi(record: JuteReader, caller: Caller, at: Moment): Outcome {
    const parts: Outcome[] = [];
    let failed = -1;
    this.tree.atomically(() => {
      for (let op = readMultiHeader(record); op !== undefined; op = readMultiHeader(record)) {
        const part = failed < 0 ? this.apply(op, record, caller, at) : this.skip(op, record);
        if (failed < 0 && part.code !== Code.ok) failed = parts.length;
        parts.push(part);
      }
      return failed < 0;
    });
    if (failed < 0) return { code: Code.ok, op: Op.multi, parts };
    // A quota may have been created and rolled back.
    this.quotas.reload();
    // The operations before the failed one report success although they were rolled back.
    const reported = parts.map(({ code }, index) => ({ code: index < failed ? Code.ok : code }));
    return { code: parts[failed]!.code, op: Op.multi, parts: reported };
  }

  /** Skips an operation after a failed one. */
  private skip(op: number, record: JuteReader): Outcome {
    skipRecord(op, record);
    return { code: Code.runtimeInconsistency };
  }

  private allowed(row: number, permission: number, caller: Caller): boolean {
    return isAllowed(this.tree.aclAt(row), permission, caller);
  }
}

/** The type of the next operation in a `multi`; undefined after the last. */
export function readMultiHeader(record: JuteReader): number | undefined {
  const type = record.int();
  const done = record.boolean();
  record.int();
  return done ? undefined : type;
}

/** What is checked before a request enters the log: it only deletes nodes, adds an ephemeral one, or adds others. */
type Content = "malformed" | "removal" | "ephemeral" | "other";

/** Consumes one entry of an access control list. */
type OnAclEntry = (record: JuteReader) => void;

/** @param record - The record of an operation `op`. */
export function contentOf(op: number, record: JuteReader, onEntry?: OnAclEntry): Content {
  try {
    if (op !== Op.multi) return partOf(op, record, onEntry);
    let content: Content = "removal";
    for (let type = readMultiHeader(record); type !== undefined; type = readMultiHeader(record)) {
      if (!PARTS.has(type)) return "malformed";
      const part = partOf(type, record, onEntry);
      if (part !== "removal" && content !== "ephemeral") content = part;
    }
    return content;
  } catch (error) {
    if (error instanceof MalformedInput) return "malformed";
    throw error;
  }
}

function partOf(op: number, record: JuteReader, onEntry?: OnAclEntry): Content {
  const flags = skipRecord(op, record, onEntry);
  // Those of an ephemeral node, with a sequence number or without.
  if (flags === 1 || flags === 3) return "ephemeral";
  return op === Op.delete || op === Op.check ? "removal" : "other";
}

/** Skips the record of an operation. Returns the flags of a creation, 0 otherwise. */
function skipRecord(op: number, record: JuteReader, onEntry: OnAclEntry = skipAclEntry): number {
  record.skip();
  switch (op) {
    case Op.create:
    case Op.create2:
    case Op.createContainer:
    case Op.createTtl: {
      record.skip();
      record.vector(onEntry);
      const flags = record.int();
      if (op === Op.createTtl) record.long();
      return flags;
    }
    case Op.setData:
      record.skip();
      break;
    case Op.setAcl:
      record.vector(onEntry);
      break;
    default:
  }
  record.int();
  return 0;
}

function skipAclEntry(record: JuteReader): void {
  record.int();
  record.skip();
  record.skip();
}

function readAclEntry(record: JuteReader): Acl[number] {
  // Other bits have no meaning, and snapshots store no negative numbers.
  const permissions = record.int() & Permission.all;
  return { permissions, scheme: record.text(), id: record.text() };
}

/** Decodes the flags of a create request; undefined if they are invalid. */
function kindOf(
  flags: number,
  ttlMs: number | undefined,
  session: number,
): { readonly sequential: boolean; readonly lifetime: Lifetime | undefined } | undefined {
  switch (flags) {
    case 0:
    case 2:
      return { sequential: flags === 2, lifetime: undefined };
    case 1:
    case 3:
      return { sequential: flags === 3, lifetime: { type: "ephemeral", session } };
    case 4:
      return { sequential: false, lifetime: { type: "container" } };
    case 5:
    case 6: {
      if (ttlMs === undefined || ttlMs <= 0 || ttlMs > LONGEST_TTL_MS) return undefined;
      return { sequential: flags === 6, lifetime: { type: "ttl", ttlMs } };
    }
    default:
      return undefined;
  }
}

/** Whether a request that expects `expected` (-1: any) may change a node at `version`. */
function isVersion(expected: number, version: number): boolean {
  return expected === -1 || expected === version;
}

function refused(code: Code): Outcome {
  return { code };
}

/** Paths of existing nodes are valid, so only the others are checked. */
function missing(path: string): Outcome {
  return refused(isValidPath(path) ? Code.noNode : Code.badArguments);
}
