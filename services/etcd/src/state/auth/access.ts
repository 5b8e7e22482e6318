/**
 * Decides what a user may do, by etcd's rules. A transaction needs the permissions for all its comparisons and for both
 * of its branches, including nested ones. `prevKv` needs the permission to read. A lease belongs to the users that may
 * write all its keys.
 */

import { unreachable } from "@quorate/kernel";

import { type Binary } from "../../wire/binary.ts";
import { type DeleteRangeRequest, type PutRequest, type RequestOp, type TxnRequest } from "../../wire/kv.ts";
import { type Failure, FAILURES } from "../errors.ts";
import { type LeaseTable } from "../leases.ts";
import { type AuthTable, ROOT, type User } from "./auth-table.ts";
import type { Span } from "./key-ranges.ts";

/** The user of a request. */
export interface Caller {
  /** The user's name, or "" for an anonymous request. */
  readonly user: string;
  /**
   * The auth revision (the version of the users and roles) at which the user was identified, or 0 for an anonymous
   * request.
   */
  readonly authRevision: number;
}

export const ANONYMOUS: Caller = { user: "", authRevision: 0 };

/**
 * The permission checks for one caller. Each check returns the reason for rejecting a request, or undefined if it is
 * allowed.
 */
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

  /**
   * Checks that the caller is an existing user, and that no user or role has changed since the caller was identified.
   */
  known(): Failure | undefined {
    if (this.caller.authRevision === 0) return FAILURES.emptyUser;
    if (this.caller.authRevision < this.auth.revision) return FAILURES.oldAuthRevision;
    return this.user === undefined ? FAILURES.permissionDenied : undefined;
  }

  /**
   * Checks that the caller has the root role, which is needed to change users, roles or the cluster. As in etcd, the
   * caller's token is accepted here even if users or roles have changed since it was issued. So an administrator can
   * make several changes with one token.
   */
  root(): Failure | undefined {
    if (this.caller.authRevision === 0) return FAILURES.emptyUser;
    if (this.user === undefined) return FAILURES.userNotFound;
    return this.isRoot ? undefined : FAILURES.permissionDenied;
  }

  /** Checks that the caller may see information about a user. Only that user and root may. */
  about(name: string): Failure | undefined {
    return name === this.user?.name ? undefined : this.root();
  }

  /** Checks that the caller may see information about a role. Only users with that role and root may. */
  aboutRole(name: string): Failure | undefined {
    return this.user?.roles.includes(name) === true ? undefined : this.root();
  }

  read(key: Binary, rangeEnd: Binary): Failure | undefined {
    return this.check("reads", key, rangeEnd);
  }

  /** Returns the parts of a key range that the caller may read, in order. */
  readable(span: Span): readonly Span[] {
    if (this.known() !== undefined) return [];
    // The user exists, because `known` has succeeded.
    return this.isRoot ? [span] : this.auth.rightsOf(this.user!).reads.within(span);
  }

  put({ key, lease, prevKv }: PutRequest): Failure | undefined {
    return (
      this.check("writes", key, "") ?? this.writeLease(lease) ?? (prevKv ? this.check("reads", key, "") : undefined)
    );
  }

  deleteRange({ key, rangeEnd, prevKv }: DeleteRangeRequest): Failure | undefined {
    return this.check("writes", key, rangeEnd) ?? (prevKv ? this.check("reads", key, rangeEnd) : undefined);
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
    // The user exists, because `known` has succeeded.
    const isCovered = this.auth.rightsOf(this.user!)[kind].covers({ key, rangeEnd });
    return isCovered ? undefined : FAILURES.permissionDenied;
  }
}
