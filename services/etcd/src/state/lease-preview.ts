/**
 * Predicts the results of lease grants and renewals that are committed but queued behind a long command, such as a
 * large deletion. These results depend on few other commands, so clients can be answered before the commands are
 * applied (replica-S24). The revision in such a result is this member's current revision, as in etcd.
 */

import type { Preview } from "@quorate/consensus";
import { decode, MalformedInput, text } from "@quorate/kernel";

import type { TxnRequest } from "../wire/kv.ts";
import { readLeaseGrant, readLeaseRevoke, readPut, readTxn } from "../wire/kv-codecs.ts";
import { ALARM } from "./alarms.ts";
import { Access, type Caller } from "./auth/access.ts";
import { refuseCommand, splitCaller } from "./auth/guard.ts";
import { checkLeaseTtl } from "./check.ts";
import { leaseExpiry, TAG } from "./commands.ts";
import type { Keyspace } from "./keyspace.ts";
import type { Lease } from "./leases.ts";
import type { EtcdResult } from "./results.ts";

/**
 * What a lease will look like once the queued commands that we have examined so far are applied. `uncertain` means that
 * the lease may have ended by then, or that its number of renewals is not known.
 */
type Expected = Pick<Lease, "ttl" | "renewals"> | "uncertain";

export class LeasePreview implements Preview<EtcdResult> {
  private readonly keyspace: Keyspace;
  /**
   * The predicted state of each lease that a queued command will change. Only the commands examined so far are
   * included.
   */
  private readonly leases = new Map<string, Expected>();
  /**
   * For each lease, the users who attach keys to it in commands that are committed but not applied yet. Renewing a
   * lease needs permission for all its keys, so the new keys may cause another user's renewal to be refused.
   */
  private readonly writers = new Map<string, Set<string>>();
  /**
   * Whether we have stopped predicting the results of queued commands. We stop at an alarm or a change of permissions,
   * for example, after which any command might be rejected.
   */
  private hasEnded: boolean;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.hasEnded = keyspace.alarms.has(ALARM.corrupt);
  }

  next(command: Uint8Array): EtcdResult | undefined {
    try {
      return this.hasEnded ? undefined : this.examine(...splitCaller(command));
    } catch (error) {
      // A malformed command has no effect.
      if (error instanceof MalformedInput) return undefined;
      throw error;
    }
  }

  private examine(caller: Caller, command: Uint8Array): EtcdResult | undefined {
    const { length } = command;
    const hasUsers = this.keyspace.auth.enabled;
    switch (command[0]) {
      case TAG.leaseKeepAlive:
        return this.renew(decode(text, command.subarray(1)), caller, command);
      case TAG.leaseGrant:
        return this.grant(caller, command);
      case TAG.leaseRevoke:
        this.leases.set(readLeaseRevoke(command, 1, length).id, "uncertain");
        break;
      case TAG.leaseExpire:
        for (const { id, renewals } of decode(leaseExpiry, command.subarray(1)).leases) {
          const lease = this.leaseOf(id);
          if (lease !== "uncertain" && lease?.renewals === renewals) this.leases.set(id, "uncertain");
        }
        break;
      case TAG.put:
        if (hasUsers) this.attach(readPut(command, 1, length).lease, caller);
        break;
      case TAG.txn:
        if (hasUsers) this.attachAll(readTxn(command, 1, length), caller);
        break;
      case TAG.auth:
      case TAG.alarm:
        this.hasEnded = true;
        break;
      default:
    }
    return undefined;
  }

  private renew(id: string, caller: Caller, command: Uint8Array): EtcdResult | undefined {
    const lease = this.leaseOf(id);
    if (lease === undefined || lease === "uncertain") return undefined;
    const isShared = [...(this.writers.get(id) ?? [])].some((user) => user !== caller.user);
    const isCertain = !isShared && this.allows(caller, command);
    const { ttl, renewals } = lease;
    this.leases.set(id, isCertain ? { ttl, renewals: renewals + 1 } : "uncertain");
    return isCertain ? { type: "leaseKeepAlive", revision: this.keyspace.revision, ttl } : undefined;
  }

  private grant(caller: Caller, command: Uint8Array): EtcdResult | undefined {
    const { id, ttl: wanted } = readLeaseGrant(command, 1, command.length);
    const isNew = id !== "" && this.leaseOf(id) === undefined;
    if (!isNew || checkLeaseTtl(wanted) || !this.allows(caller, command)) return undefined;
    const ttl = Math.max(1, wanted);
    this.leases.set(id, { ttl, renewals: 0 });
    return { type: "leaseGrant", revision: this.keyspace.revision, id, ttl };
  }

  private attach(id: string, { user }: Caller): void {
    this.writers.set(id, (this.writers.get(id) ?? new Set<string>()).add(user));
  }

  private attachAll({ success, failure }: TxnRequest, caller: Caller): void {
    for (const op of [...success, ...failure]) {
      if (op.type === "put") this.attach(op.put.lease, caller);
      else if (op.type === "txn") this.attachAll(op.txn, caller);
    }
  }

  private leaseOf(id: string): Expected | undefined {
    return this.leases.get(id) ?? this.keyspace.leases.get(id);
  }

  private allows(caller: Caller, command: Uint8Array): boolean {
    const { auth, leases } = this.keyspace;
    return !auth.enabled || refuseCommand(new Access(auth, leases, caller), command) === undefined;
  }
}
