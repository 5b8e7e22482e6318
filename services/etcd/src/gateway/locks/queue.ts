/**
 * The queue of a lock or an election, as etcd's client library has it: each participant puts a key `NAME/LEASE` under its
 * lease, and the oldest key is the owner. A participant waits until the next older key is deleted, so one deletion wakes
 * only one of them. Participants of the library and of this service exclude each other.
 */

import { type ServerCall, Status } from "@quorate/grpc";

import { requestCommand } from "../../state/commands.ts";
import { FAILURES } from "../../state/errors.ts";
import { type RangeResult } from "../../state/range.ts";
import { type EtcdResult, type PutResult, type TxnResult } from "../../state/results.ts";
import { listOf } from "../../state/selection.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type Binary, binaryOf, bytesOf, prefixEnd } from "../../wire/binary.ts";
import { COMPARE_TARGET, type KeyValue, SORT_ORDER, SORT_TARGET } from "../../wire/kv.ts";
import { readRange } from "../../wire/kv-codecs.ts";
import {
  compareMessage,
  deleteRangeRequestMessage,
  putRequestMessage,
  rangeRequestMessage,
  type RequestOpMessage,
  txnRequestMessage,
} from "../../wire/kv-messages.ts";
import { leaseGrantRequest, leaseRevokeRequest } from "../../wire/lease-messages.ts";
import { type Calls, fail } from "../calls.ts";
import { type Capacity } from "../capacity.ts";
import { freshLeaseId } from "../leases.ts";
import { type WatchHub } from "../watch/watch-hub.ts";
import { KeyListener } from "./key-listener.ts";

export interface Participant {
  readonly name: Uint8Array;
  /** "" requests a new lease, which nothing renews. */
  readonly lease: string;
  readonly value: Uint8Array;
}

/** The key of a participant, and the revision at which it was created: a fencing token. */
export interface LockTicket {
  readonly key: Binary;
  readonly revision: number;
  /** The revision at which this call has put the key. */
  readonly putAt: number;
  readonly lease: string;
}

/** In seconds, as in etcd. */
const LEASE_TTL = 60;
const ALL = readRange(new Uint8Array(0), 0, 0);

export class Queue {
  private readonly store: EtcdStore;
  private readonly hub: WatchHub;
  private readonly calls: Calls;
  private readonly capacity: Capacity;

  constructor(store: EtcdStore, hub: WatchHub, calls: Calls, capacity: Capacity) {
    this.store = store;
    this.hub = hub;
    this.calls = calls;
    this.capacity = capacity;
  }

  /** The owner of a lock, or the leader. */
  ownerOf(name: Uint8Array): KeyValue | undefined {
    return this.first(binaryOf(name), { sortOrder: SORT_ORDER.ascend });
  }

  /** Takes part until the call is cancelled. `onOwner` is called when no older key is left. */
  join(call: ServerCall, participant: Participant, onOwner: (place: LockTicket) => void): void {
    if (!this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    if (participant.lease !== "") return this.enter(call, participant, onOwner);
    const id = freshLeaseId();
    const grant = leaseGrantRequest.toBytes({ ttl: LEASE_TTL, id });
    const withdraw = (): void => this.revoke(call, id);
    call.onCancel = withdraw;
    this.calls.execute(call, requestCommand("leaseGrant", grant), () => {
      this.enter(call, { ...participant, lease: id }, onOwner, withdraw);
    });
  }

  /** @param withdraw - Undoes the participation; default: deletes the key, if this call has put it. */
  private enter(
    call: ServerCall,
    { name, lease, value }: Participant,
    onOwner: (place: LockTicket) => void,
    withdraw?: () => void,
  ): void {
    const prefix = binaryOf(name);
    const key = `${prefix}/${lease}`;
    const command = requestCommand("txn", entryOf(bytesOf(key), lease, value));
    const placeOf = (result: TxnResult): LockTicket => {
      return { key, lease, revision: createdBy(result), putAt: result.revision };
    };
    const onResult = (result: EtcdResult): void => {
      if (result.type !== "txn") return;
      const place = placeOf(result);
      // A call that finds the key and need not wait may belong to the owner.
      const leave = (isWaiting: boolean): void => {
        if (result.succeeded || isWaiting) this.leave(call, place);
      };
      this.wait(call, prefix, place, onOwner, withdraw ?? leave);
    };
    // The call was cancelled before the key was put.
    const onLate = (result: EtcdResult): void => {
      const isOwn = withdraw === undefined && result.type === "txn" && result.succeeded;
      if (isOwn) this.leave(call, placeOf(result));
    };
    this.calls.execute(call, command, onResult, 0, onLate);
  }

  /** Waits for the next older key, and for the participant's own, which the end of its lease deletes. */
  private wait(
    call: ServerCall,
    prefix: Binary,
    place: LockTicket,
    onOwner: (place: LockTicket) => void,
    withdraw: (isWaiting: boolean) => void,
  ): void {
    call.onCancel = () => withdraw(false);
    const { key, revision } = place;
    const before = { sortOrder: SORT_ORDER.descend, maxCreateRevision: revision - 1 };
    const older = this.first(prefix, before);
    if (older === undefined || this.keyOf(place) === undefined) {
      // The lease may have expired, which this member need not have applied yet.
      return this.calls.whenReadable(call, undefined, () => this.grant(call, place, onOwner));
    }
    const listeners: KeyListener[] = [];
    const stop = (): void => {
      for (const listener of listeners) listener.close();
    };
    const onDeleted = (): void => {
      stop();
      this.wait(call, prefix, place, onOwner, withdraw);
    };
    for (const each of [older.key, key]) {
      const target = { key: each, rangeEnd: "", hidePuts: true };
      listeners.push(new KeyListener(this.store, this.hub, target, onDeleted));
    }
    call.onCancel = () => {
      stop();
      withdraw(true);
    };
  }

  /**
   * Answers the call with the oldest key. If another call of the same lease has put the key since, that one may have been
   * cancelled, with its deletion still on the way. So the key is put once more, which makes the deletion fail.
   */
  private grant(call: ServerCall, place: LockTicket, onOwner: (place: LockTicket) => void): void {
    const answer = (exists: boolean): void => {
      if (exists) onOwner(place);
      else call.finish(Status.unknown, "mutex: session is expired");
    };
    const own = this.keyOf(place);
    if (own === undefined || own.modRevision === place.putAt) return answer(own !== undefined);
    const key = bytesOf(place.key);
    const put = putRequestMessage.create({ key, ignoreValue: true, ignoreLease: true });
    const command = requestCommand("txn", changeOf(key, place.revision, opOf("requestPut", put)));
    this.calls.execute(call, command, (result) =>
      answer(result.type === "txn" && result.succeeded),
    );
  }

  /** Deletes the key of a participant that does not wait any more, unless a later call has put it again. */
  private leave(call: ServerCall, { key, putAt }: LockTicket): void {
    const target = COMPARE_TARGET.mod;
    const targetUnion = { type: "modRevision", value: putAt } as const;
    const isUnchanged = compareMessage.create({ key: bytesOf(key), target, targetUnion });
    const change = { compare: [isUnchanged], success: [deletionOf(key)], failure: [] };
    this.calls.execute(call, requestCommand("txn", txnRequestMessage.toBytes(change)), () => {});
  }

  /** Revokes a lease that only this call uses, which deletes its key. */
  private revoke(call: ServerCall, id: string): void {
    const command = requestCommand("leaseRevoke", leaseRevokeRequest.toBytes({ id }));
    this.calls.execute(call, command, () => {});
  }

  private keyOf({ key, revision }: LockTicket): KeyValue | undefined {
    const found = this.store.range({ ...ALL, key });
    return found.type === "range" && found.kvs[0]?.createRevision === revision
      ? found.kvs[0]
      : undefined;
  }

  /** The first of the participants' keys by the order of their creation. */
  private first(name: Binary, more: Partial<typeof ALL>): KeyValue | undefined {
    const prefix = `${name}/`;
    const range = { key: prefix, rangeEnd: prefixEnd(prefix) };
    const sorted = { sortTarget: SORT_TARGET.create, limit: 1, ...more };
    const found = this.store.range({ ...ALL, ...range, ...sorted });
    return found.type === "range" ? found.kvs[0] : undefined;
  }
}

/** Puts the key, also if it exists: so an earlier call of the same lease does not delete it when it ends. */
function entryOf(key: Uint8Array, lease: string, value: Uint8Array): Uint8Array {
  const put = opOf("requestPut", putRequestMessage.create({ key, value, lease }));
  const read = opOf("requestRange", rangeRequestMessage.create({ key }));
  return txnRequestMessage.toBytes({
    compare: [createdAt(key, 0)],
    success: [put],
    failure: [put, read],
  });
}

/** An operation on a key that was created at this revision. */
export function changeOf(key: Uint8Array, revision: number, op: RequestOpMessage): Uint8Array {
  return txnRequestMessage.toBytes({
    compare: [createdAt(key, revision)],
    success: [op],
    failure: [],
  });
}

export function deletionOf(key: Binary): RequestOpMessage {
  return opOf("requestDeleteRange", deleteRangeRequestMessage.create({ key: bytesOf(key) }));
}

type Request = NonNullable<RequestOpMessage["request"]>;

function opOf<T extends Request["type"]>(
  type: T,
  value: Extract<Request, { type: T }>["value"],
): RequestOpMessage {
  // The parameters belong to the same member of the union.
  return { request: { type, value } as Request };
}

function createdAt(key: Uint8Array, revision: number) {
  const target = COMPARE_TARGET.create;
  const targetUnion = { type: "createRevision", value: revision } as const;
  return compareMessage.create({ key, target, targetUnion });
}

/** The revision at which the key was created. */
function createdBy({ succeeded, revision, responses }: TxnResult): number {
  if (succeeded) return revision;
  const [, read] = responses as readonly [PutResult, RangeResult];
  return listOf(read.kvs)[0]!.createRevision;
}
