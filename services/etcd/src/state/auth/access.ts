/**
 * What a user may do, by etcd's rules: a transaction needs the permissions for all its comparisons and for both of its
 * branches, nested ones included; `prevKv` needs the permission to read. A lease belongs to the users that may write all
 * its keys.
 */

import { unreachable } from "@quorate/kernel";

import { type Binary } from "../../wire/binary.ts";
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "../../wire/kv.ts";
import { type Failure, FAILURES } from "../errors.ts";
import { type LeaseTable } from "../leases.ts";
import { type AuthTable, ROOT, type User } from "./auth-table.ts";
import type { Span } from "./key-ranges.ts";

/** The user of a request. */
export interface Caller {
  /** "" without a user. */
  readonly user: string;
  /** The revision of the users and roles at which the user was identified; 0 without a user. */
  readonly authRevision: number;
}

export const ANONYMOUS: Caller = { user: "", authRevision: 0 };

/** Each method returns why a request is rejected. */
export class Access {
  private readonly auth: AuthTable;
  private readonly leases: LeaseTable;
  private readonly caller: Caller;
  private readonly user: User | undefined;

  constructor(auth: AuthTable, leases: LeaseTable, caller: Caller) {
    this.auth = auth;
    this.leases = leases;
    this.caller = caller;
    this.user = auth.user(caller.user);
  }

  /** For requests of every user. */
  known(): Failure | undefined {
    if (this.caller.authRevision === 0) return FAILURES.emptyUser;
    if (this.caller.authRevision < this.auth.revision) return FAILURES.oldAuthRevision;
    return this.user === undefined ? FAILURES.permissionDenied : undefined;
  }

  /**
   * For changes of users, roles and the cluster. As in etcd, they do not depend on the revision, so that an administrator
   * can make several changes with one token.
   */
  root(): Failure | undefined {
    if (this.caller.authRevision === 0) return FAILURES.emptyUser;
    if (this.user === undefined) return FAILURES.userNotFound;
    return this.isRoot ? undefined : FAILURES.permissionDenied;
  }

  /** For information about a user. */
  about(name: string): Failure | undefined {
    return name === this.user?.name ? undefined : this.root();
  }

  /** For information about a role. */
  aboutRole(name: string): Failure | undefined {
    return this.user?.roles.includes(name) === true ? undefined : this.root();
  }

  read(key: Binary, rangeEnd: Binary): Failure | undefined {
    return this.check("reads", key, rangeEnd);
  }

  /** The parts of a span for which {@link read} succeeds, in order. */
  readable(span: Span): readonly Span[] {
    if (this.known() !== undefined) return [];
    // `known` has found the user.
    return this.isRoot ? [span] : this.auth.rightsOf(this.user!).reads.within(span);
  }

  put({ key, lease, prevKv }: PutRequest): Failure | undefined {
    return (
      this.check("writes", key, "") ??
      this.writeLease(lease) ??
      (prevKv ? this.check("reads", key, "") : undefined)
    );
  }

  deleteRange({ key, rangeEnd, prevKv }: DeleteRangeRequest): Failure | undefined {
    return (
      this.check("writes", key, rangeEnd) ??
      (prevKv ? this.check("reads", key, rangeEnd) : undefined)
    );
  }

  txn({ compare, success, failure }: TxnRequest): Failure | undefined {
    for (const { key, rangeEnd } of compare) {
      const refused = this.read(key, rangeEnd);
      if (refused !== undefined) return refused;
    }
    for (const op of [...success, ...failure]) {
      const refused = this.operation(op);
      if (refused !== undefined) return refused;
    }
    return this.known();
  }

  readLease(id: string): Failure | undefined {
    return this.checkLease("reads", id);
  }

  writeLease(id: string): Failure | undefined {
    return this.checkLease("writes", id);
  }

  private get isRoot(): boolean {
    return this.user?.roles.includes(ROOT) === true;
  }

  private operation(op: RequestOp): Failure | undefined {
    switch (op.type) {
      case "range":
        return this.read(op.range.key, op.range.rangeEnd);
      case "put":
        return this.put(op.put);
      case "deleteRange":
        return this.deleteRange(op.deleteRange);
      case "txn":
        return this.txn(op.txn);
      case "none":
        return undefined;
      default:
        return unreachable(op);
    }
  }

  private checkLease(kind: "reads" | "writes", id: string): Failure | undefined {
    const refused = this.known();
    const lease = this.leases.get(id);
    if (refused !== undefined || this.isRoot || lease === undefined) return refused;
    for (const key of lease.keys) {
      const denied = this.check(kind, key, "");
      if (denied !== undefined) return denied;
    }
    return undefined;
  }

  private check(kind: "reads" | "writes", key: Binary, rangeEnd: Binary): Failure | undefined {
    const refused = this.known();
    if (refused !== undefined || this.isRoot) return refused;
    // `known` has found the user.
    const isCovered = this.auth.rightsOf(this.user!)[kind].covers({ key, rangeEnd });
    return isCovered ? undefined : FAILURES.permissionDenied;
  }
}
