/**
 * Validates and applies clients' write requests. The checks are the same as in ZooKeeper's request processors, and run
 * in the same order, so a client gets the same error when several apply. Each operation decodes its record from the
 * client's bytes.
 */

import type { JuteReader } from "../wire/reader.ts";
import { isAllowed } from "./acl-check.ts";
import { type Identity, Permission, resolveAcl } from "./acl.ts";
import type { DataTree, Moment } from "./data-tree.ts";
import { Code } from "./errors.ts";
import { Int, type Stat } from "./node-table.ts";
import { isValidPath, parentOf, ROOT } from "./paths.ts";
import type { Quotas } from "./quotas.ts";
import {
  type Creation,
  CREATIONS,
  inMulti,
  kindOf,
  Op,
  readAclEntry,
  readCreation,
  readMultiHeader,
  skipRecord,
} from "./requests.ts";
import type { SessionId } from "./session-id.ts";

/** The result of an operation. With any code but `ok`, nothing has changed. */
export interface Outcome {
  readonly code: Code;
  readonly op?: number | undefined;
  readonly path?: string | undefined;
  readonly stat?: Stat | undefined;
  /** The outcome of each operation in a `multi`. */
  readonly parts?: readonly Outcome[] | undefined;
}

/** The connection that sent a request. */
export interface Caller {
  readonly session: SessionId;
  readonly identities: readonly Identity[];
  /** Whether hard limits of quotas are enforced. */
  readonly enforcesQuotas: boolean;
}

const SPECIAL = new Set([ROOT, "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]);

export class Operations {
  private readonly tree: DataTree;
  private readonly quotas: Quotas;

  constructor(tree: DataTree, quotas: Quotas) {
    this.tree = tree;
    this.quotas = quotas;
  }

  /**
   * Validates one write operation, and applies it if it is valid.
   * @throws MalformedInput if the record is not valid for `op`.
   */
  apply(op: number, record: JuteReader, caller: Caller, at: Moment): Outcome {
    switch (op) {
      case Op.create:
      case Op.create2:
      case Op.createContainer:
      case Op.createTtl:
        return this.create(readCreation(op, record), caller, at);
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

  private create(creation: Creation, caller: Caller, at: Moment): Outcome {
    const { tree } = this;
    const { op, path: asked, data, acl } = creation;
    const kind = kindOf(creation, caller.session);
    // Treat the root as the parent of `/`. A client may create `/` as a sequential node, and the appended number then
    // makes it a child of the root.
    const parentPath = asked === ROOT ? ROOT : parentIn(asked);
    if (kind === undefined || parentPath === undefined) return refused(Code.badArguments);
    const granted = resolveAcl(acl, caller);
    if (granted === undefined) return refused(Code.invalidAcl);
    const parent = tree.find(parentPath);
    if (parent === undefined) return refused(Code.noNode);
    if (!this.allowed(parent, Permission.create, caller)) return refused(Code.noAuth);
    // After 2^31 children the numbers start again at 0, because clients cannot parse negative ones.
    const number = tree.nodes.int(parent, Int.created) & 0x7fff_ffff;
    const path = kind.sequential ? asked + String(number).padStart(10, "0") : asked;
    if (!isValidPath(path)) return refused(Code.badArguments);
    if (tree.find(path) !== undefined) return refused(Code.nodeExists);
    if (tree.lifetimeAt(parent)?.type === "ephemeral") return refused(Code.noChildrenForEphemerals);
    const bytes = data?.length ?? 0;
    if (caller.enforcesQuotas && !this.quotas.allows(path, 1, bytes)) {
      return refused(Code.quotaExceeded);
    }
    const row = tree.create(path, data, granted, kind.lifetime, at, parent);
    this.quotas.count(path, 1, bytes);
    // The reply to the plain `create` has only the path.
    return { code: Code.ok, op, path, stat: op === Op.create ? undefined : tree.stat(row) };
  }

  private delete(record: JuteReader, caller: Caller, { zxid }: Moment): Outcome {
    const { tree } = this;
    const path = record.text();
    const version = record.int();
    const parentPath = parentIn(path);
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
        const part = failed < 0 ? this.applyPart(op, record, caller, at) : this.skip(op, record);
        if (failed < 0 && part.code !== Code.ok) failed = parts.length;
        parts.push(part);
      }
      return failed < 0;
    });
    if (failed < 0) return { code: Code.ok, op: Op.multi, parts };
    // Reload the quotas, because the failed `multi` may have created one that was then rolled back.
    this.quotas.reload();
    // The operations before the failed one report success although they were rolled back.
    const reported = parts.map(({ code }, index) => ({ code: index < failed ? Code.ok : code }));
    return { code: parts[failed]!.code, op: Op.multi, parts: reported };
  }

  private applyPart(op: number, record: JuteReader, caller: Caller, at: Moment): Outcome {
    if (!CREATIONS.has(op)) return this.apply(op, record, caller, at);
    return this.create(inMulti(readCreation(op, record)), caller, at);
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

/**
 * Returns the parent's path for a node to create or delete, or undefined if the path is so malformed that it is
 * rejected before all other checks.
 */
function parentIn(path: string): string | undefined {
  return path.includes("\0") ? undefined : parentOf(path);
}

/** Whether a request that expects `expected` (-1: any) may change a node at `version`. */
function isVersion(expected: number, version: number): boolean {
  return expected === -1 || expected === version;
}

function refused(code: Code): Outcome {
  return { code };
}

/**
 * Returns the error for a node that does not exist: `noNode`, or `badArguments` for an invalid path. Only this case
 * needs to validate the path, because an existing node's path is always valid.
 */
function missing(path: string): Outcome {
  return refused(isValidPath(path) ? Code.noNode : Code.badArguments);
}
