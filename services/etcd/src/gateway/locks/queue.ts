/**
 * The queue of a lock or an election, built in the same way as in etcd's client library. Each participant puts a key
 * `NAME/LEASE` under its lease, and the oldest key is the owner. A participant waits until the next older key is
 * deleted, so a deletion wakes only one waiter. Because the keys are the same, clients of that library and clients of
 * this service exclude each other.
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
import { compareMessage, METHODS, type RequestOpMessage } from "../../wire/methods.ts";
import { type Calls, fail } from "../calls.ts";
import { type Capacity } from "../capacity.ts";
import { freshLeaseId } from "../leases.ts";
import { type WatchHub } from "../watch/watch-hub.ts";
import { KeyListener } from "./key-listener.ts";

export interface Participant {
  readonly name: Uint8Array;
  /** The id of the participant's lease. "" requests a new lease, which nothing renews. */
  readonly lease: string;
  readonly value: Uint8Array;
}

/** A participant's key, and the revision at which the key was created. That revision is the fencing token. */
export interface LockTicket {
  readonly key: Binary;
  readonly revision: number;
  /**
   * The revision at which this Lock or Campaign call wrote the participant's key. The key may have been created
   * earlier.
   */
  readonly putAt: number;
  readonly lease: string;
}

/** If a participant brings no lease, it is granted one with this TTL in seconds, as in etcd. */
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

  /** Returns the key of a lock's owner, or of an election's leader. */
  ownerOf(name: Uint8Array): KeyValue | undefined {
    return this.first(binaryOf(name), { sortOrder: SORT_ORDER.ascend });
  }

  /**
   * Adds a participant to the queue. `onOwner` is called when no older key is left. If the call is cancelled first, the
   * participant leaves the queue.
   */
  join(call: ServerCall, participant: Participant, onOwner: (place: LockTicket) => void): void {
    if (!this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    if (participant.lease !== "") return this.enter(call, participant, onOwner);
    const id = freshLeaseId();
    const grant = METHODS.leaseGrant.request.toBytes({ ttl: LEASE_TTL, id });
    const withdraw = (): void => this.revoke(call, id);
    call.onCancel = withdraw;
    this.calls.execute(call, requestCommand("leaseGrant", grant), () => {
      this.enter(call, { ...participant, lease: id }, onOwner, withdraw);
    });
  }

  /**
   * Puts the participant's key, and then waits for its turn.
   * @param withdraw - Undoes the participation if the call is cancelled. By default, the key is deleted if this call
   *   has put it.
   */
  private enter(
    call: ServerCall,
    { name, lease, value }: Participant,
    onOwner: (place: LockTicket) => void,
    withdraw?: () => void,
  ): void {
    const prefix = binaryOf(name);
    const key = `${prefix}/${lease}`;
    const command = requestCommand("txn", entryOf(bytesOf(key), lease, value));
    const ticketOf = (result: TxnResult): LockTicket => {
      return { key, lease, revision: createdBy(result), putAt: result.revision };
    };
    const onResult = (result: EtcdResult): void => {
      if (result.type !== "txn") return;
      const place = ticketOf(result);
      // Decide what to do if the call is cancelled. If the participant's key already existed and was first in the
      // queue, an earlier call with the same lease may own the lock through it, so keep the key. In all other cases,
      // delete it.
      const leave = (isWaiting: boolean): void => {
        if (result.succeeded || isWaiting) this.leave(call, place);
      };
      this.wait(call, prefix, place, onOwner, withdraw ?? leave);
    };
    // If the call was cancelled before its put was applied, delete the key that the put has created.
    const onLate = (result: EtcdResult): void => {
      const isOwn = withdraw === undefined && result.type === "txn" && result.succeeded;
      if (isOwn) this.leave(call, ticketOf(result));
    };
    this.calls.execute(call, command, onResult, onLate);
  }

  /**
   * Waits until the key of the participant just ahead is deleted, and then checks the queue again. It also watches the
   * participant's own key, which is deleted if its lease expires.
   */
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
      // Do a linearizable read before granting ownership. The lease may have expired, and this member may not know that
      // yet.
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
   * Grants ownership to a call whose key has reached the front of the queue. Meanwhile, another call with the same
   * lease may have written the same key and then been cancelled. That call's delete could still be in flight, and
   * applies only if the key is unchanged. So in this case we write the key once more, which makes the delete fail.
   */
  private grant(call: ServerCall, place: LockTicket, onOwner: (place: LockTicket) => void): void {
    const answer = (exists: boolean): void => {
      if (exists) onOwner(place);
      else call.finish(Status.unknown, "mutex: session is expired");
    };
    const own = this.keyOf(place);
    if (own === undefined || own.modRevision === place.putAt) return answer(own !== undefined);
    const key = bytesOf(place.key);
    const put = METHODS.put.request.create({ key, ignoreValue: true, ignoreLease: true });
    const command = requestCommand("txn", changeOf(key, place.revision, opOf("requestPut", put)));
    this.calls.execute(call, command, (result) => answer(result.type === "txn" && result.succeeded));
  }

  /** Deletes the key of a participant that has stopped waiting, unless a later call has put the key again. */
  private leave(call: ServerCall, { key, putAt }: LockTicket): void {
    const target = COMPARE_TARGET.mod;
    const targetUnion = { type: "modRevision", value: putAt } as const;
    const isUnchanged = compareMessage.create({ key: bytesOf(key), target, targetUnion });
    const change = { compare: [isUnchanged], success: [deletionOf(key)], failure: [] };
    this.calls.execute(call, requestCommand("txn", METHODS.txn.request.toBytes(change)), () => {});
  }

  /** Revokes a lease that was granted just for this call. That also deletes the participant's key. */
  private revoke(call: ServerCall, id: string): void {
    const command = requestCommand("leaseRevoke", METHODS.leaseRevoke.request.toBytes({ id }));
    this.calls.execute(call, command, () => {});
  }

  private keyOf({ key, revision }: LockTicket): KeyValue | undefined {
    const found = this.store.range({ ...ALL, key });
    return found.type === "range" && found.kvs[0]?.createRevision === revision ? found.kvs[0] : undefined;
  }

  /**
   * Returns the first of the participants' keys when sorted by create revision. `more` sets the direction and any
   * filter.
   */
  private first(name: Binary, more: Partial<typeof ALL>): KeyValue | undefined {
    const prefix = `${name}/`;
    const range = { key: prefix, rangeEnd: prefixEnd(prefix) };
    const sorted = { sortTarget: SORT_TARGET.create, limit: 1, ...more };
    const found = this.store.range({ ...ALL, ...range, ...sorted });
    return found.type === "range" ? found.kvs[0] : undefined;
  }
}

/**
 * Encodes the transaction that writes a participant's key, even if the key exists already. Writing it again changes its
 * mod revision. If an earlier call with the same lease is then cancelled, its conditional delete fails and the key
 * stays.
 */
function entryOf(key: Uint8Array, lease: string, value: Uint8Array): Uint8Array {
  const put = opOf("requestPut", METHODS.put.request.create({ key, value, lease }));
  const read = opOf("requestRange", METHODS.range.request.create({ key }));
  return METHODS.txn.request.toBytes({ compare: [createdAt(key, 0)], success: [put], failure: [put, read] });
}

/** Encodes a transaction that performs `op` only if the key's create revision is still `revision`. */
export function changeOf(key: Uint8Array, revision: number, op: RequestOpMessage): Uint8Array {
  return METHODS.txn.request.toBytes({ compare: [createdAt(key, revision)], success: [op], failure: [] });
}

export function deletionOf(key: Binary): RequestOpMessage {
  return opOf("requestDeleteRange", METHODS.deleteRange.request.create({ key: bytesOf(key) }));
}

type Request = NonNullable<RequestOpMessage["request"]>;

function opOf<T extends Request["type"]>(type: T, value: Extract<Request, { type: T }>["value"]): RequestOpMessage {
  // The cast is safe because `type` and `value` belong to the same member of the union.
  return { request: { type, value } as Request };
}

function createdAt(key: Uint8Array, revision: number) {
  const target = COMPARE_TARGET.create;
  const targetUnion = { type: "createRevision", value: revision } as const;
  return compareMessage.create({ key, target, targetUnion });
}

/** Returns the create revision of a participant's key, from the result of the transaction that wrote it. */
function createdBy({ succeeded, revision, responses }: TxnResult): number {
  if (succeeded) return revision;
  const [, read] = responses as readonly [PutResult, RangeResult];
  return listOf(read.kvs)[0]!.createRevision;
}
