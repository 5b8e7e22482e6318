/**
 * Records every revision of the store during a simulation, as soon as the first replica applies it.
 *
 * Every etcd response names a revision, so checking linearizability needs no search for an order. Two checks are
 * enough. This file checks that each revision is the model's result of one request. `kv-client.ts` checks that each
 * response is the model's answer at a revision between the start and the end of the call.
 */

import { invariant } from "@quorate/kernel";

import { TAG } from "../state/commands.ts";
import type { EtcdResult } from "../state/results.ts";
import type { EtcdStore } from "../state/store.ts";
import { binaryOf } from "../wire/binary.ts";
import { readLeaseRevoke } from "../wire/kv-codecs.ts";
import type { EtcdRun } from "./frames.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import {
  changed,
  deletions,
  execute,
  type Pair,
  pairOf,
  pairsText,
  select,
  type State,
  type Transaction,
} from "./model.ts";

/** The name of the lock that the clients compete for. The gateways, not the clients, write the keys below it. */
export const LOCK = "lock";

export class History {
  /** The highest revision of a compaction that a client has requested. */
  compacted = 0;
  /** The model's state at each revision. An empty store has revision 1. */
  private readonly states: State[] = [[], []];
  private readonly changes: (readonly Pair[])[] = [[], []];
  /** The requests that have not been matched to a new revision of the store yet, keyed by their encoded bytes. */
  private readonly requests = new Map<string, Transaction[]>();
  private readonly run: EtcdRun;
  private readonly leases: LeaseChecker;

  constructor(run: EtcdRun, leases: LeaseChecker) {
    this.run = run;
    this.leases = leases;
  }

  get revision(): number {
    return this.states.length - 1;
  }

  stateAt(revision: number): State {
    invariant(revision <= this.revision, "a response names a revision that exists");
    return this.states[revision]!;
  }

  /** The changes of a key or prefix in the revisions from `first` to `last`. */
  changesOf(key: string, first: number, last: number): readonly Pair[] {
    return select(this.changes.slice(first, last + 1).flat(), key);
  }

  /** Records that a client has sent a request, which may cause at most one revision. */
  onRequest(bytes: Uint8Array, transaction: Transaction): void {
    const key = binaryOf(bytes);
    this.requests.set(key, [...(this.requests.get(key) ?? []), transaction]);
  }

  /** Called when any replica has applied a command. Checks each new revision against the model. */
  onApplied(store: EtcdStore, command: Uint8Array, result: EtcdResult): void {
    const first = this.revision + 1;
    if (result.type === "leaseExpire") for (const id of result.expired) this.endLease(id, true);
    if (result.type === "leaseRevoke") {
      this.endLease(readLeaseRevoke(command, 1, command.length).id, false);
    }
    if (Math.max(store.revision, this.revision) < first) return;
    const actual = changesOf(store, first);
    const isOfLease = command[0] === TAG.leaseExpire || command[0] === TAG.leaseRevoke;
    if (!isOfLease) this.append(this.changesBy(command, actual));
    const expected = pairsText(this.changes.slice(first).flat());
    if (pairsText(actual) !== expected) {
      const text = `revision ${first} is ${pairsText(actual)} instead of ${expected}`;
      this.run.violated(isOfLease ? "leases" : "linearizability", text);
    }
    const orphan = actual.find(({ lease }) => this.leases.hasEnded(lease));
    if (orphan) this.run.violated("leases", `${pairsText([orphan])} is put after its lease ended`);
  }

  private changesBy(command: Uint8Array, actual: readonly Pair[]): readonly Pair[] {
    const transaction = this.requests.get(binaryOf(command, 1))?.pop();
    if (transaction === undefined) return select(actual, `${LOCK}/`);
    return execute(this.stateAt(this.revision), transaction, this.revision + 1).changes;
  }

  private endLease(id: string, isExpiry: boolean): void {
    if (this.leases.hasEnded(id)) return;
    this.leases.onEnded(id, isExpiry);
    const pairs = this.stateAt(this.revision).filter(({ lease }) => lease === id);
    if (pairs.length > 0) this.append(deletions(pairs, this.revision + 1));
  }

  private append(changes: readonly Pair[]): void {
    this.states.push(changed(this.stateAt(this.revision), changes));
    this.changes.push(changes);
  }
}

/** The changes in a store from a revision on. */
function changesOf(store: EtcdStore, first: number): readonly Pair[] {
  const pin = store.pin();
  const { keyspace } = pin;
  pin.release();
  return Array.from(keyspace.log.from(first), (place) => pairOf(keyspace.keyValueAt(place)));
}
