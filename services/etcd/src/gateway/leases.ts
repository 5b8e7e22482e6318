/** The Lease service: grants, renews, revokes and lists leases. */

import { randomBytes } from "node:crypto";

import { type Expiry } from "@quorate/service";
import { type ServerCall, Status } from "@quorate/grpc";

import { checkLeaseTtl } from "../state/check.ts";
import { keepAliveCommand, requestCommand } from "../state/commands.ts";
import { FAILURES } from "../state/errors.ts";
import { byteOrder } from "../state/leases.ts";
import { sortInSteps } from "../state/sort.ts";
import { type EtcdStore, type LeaseInfo } from "../state/store.ts";
import { bytesOf } from "../wire/binary.ts";
import { METHODS } from "../wire/methods.ts";
import { type AccessCheck } from "./auth/callers.ts";
import { type Calls, fail } from "./calls.ts";
import { type Capacity } from "./capacity.ts";
import { type Headers } from "./headers.ts";
import { type LeaderGate, type StreamHandler } from "./leader-gate.ts";
import { beginMessage, type Responder, type Steps } from "./responder.ts";
import { type RenewalBatches } from "./renewal-batches.ts";

/**
 * We stop reading a keep-alive stream while this many of its renewals are pending, or while its client has
 * `UNREAD_BYTES` of responses still to read.
 */
const MAX_RENEWALS = 1000;
const UNREAD_BYTES = 1 << 20;

/** Number of list items in one part of a long response. */
const PART_ITEMS = 1000;

export interface LeaseServiceOptions {
  readonly store: EtcdStore;
  readonly expiry: Expiry<LeaseInfo>;
  readonly calls: Calls;
  readonly headers: Headers;
  readonly capacity: Capacity;
  readonly responder: Responder;
  /** The minimum TTL of a lease in seconds. */
  readonly minTtl: number;
  /** Chooses the id of a lease if the client leaves that to the server. */
  readonly newLeaseId: () => string;
}

export class LeaseService {
  private readonly store: EtcdStore;
  private readonly expiry: Expiry<LeaseInfo>;
  private readonly calls: Calls;
  private readonly headers: Headers;
  private readonly capacity: Capacity;
  private readonly responder: Responder;
  private readonly minTtl: number;
  private readonly newLeaseId: () => string;

  constructor(options: LeaseServiceOptions) {
    const { store, expiry, calls, headers, capacity, responder, minTtl } = options;
    this.responder = responder;
    this.store = store;
    this.expiry = expiry;
    this.calls = calls;
    this.headers = headers;
    this.capacity = capacity;
    this.minTtl = minTtl;
    this.newLeaseId = options.newLeaseId;
  }

  register(gate: LeaderGate, renewals: RenewalBatches): void {
    const path = (method: string): string => `/etcdserverpb.Lease/${method}`;
    gate.unary(path("LeaseGrant"), (call, message) => this.grant(call, message));
    gate.unary(path("LeaseRevoke"), (call, message) => this.revoke(call, message));
    gate.unary(path("LeaseTimeToLive"), (call, message) => this.timeToLive(call, message));
    gate.unary(path("LeaseLeases"), (call) => this.leases(call));
    gate.stream(path("LeaseKeepAlive"), (call) => this.keepAlive(call, renewals));
  }

  private grant(call: ServerCall, message: Buffer): void {
    const { ttl, id } = METHODS.leaseGrant.request.decode(message);
    const refused = checkLeaseTtl(ttl);
    if (refused !== undefined) return fail(call, refused);
    if (!this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    // The minimum TTL and the random id are filled in before the command is replicated, so that all members apply the
    // same values.
    const request = { ttl: Math.max(ttl, this.minTtl), id: id === "" ? this.newLeaseId() : id };
    const command = requestCommand("leaseGrant", METHODS.leaseGrant.request.toBytes(request));
    this.calls.execute(call, command, (result) => {
      if (result.type !== "leaseGrant") return;
      const header = this.headers.at(result.revision);
      const { id: granted, ttl: seconds } = result;
      const response = METHODS.leaseGrant.response.create({ header, id: granted, ttl: seconds });
      call.respond(METHODS.leaseGrant.response.toBytes(response));
    });
  }

  private revoke(call: ServerCall, message: Buffer): void {
    // Decode the request only to validate it, so that a malformed one is never replicated.
    METHODS.leaseRevoke.request.decode(message);
    this.calls.execute(call, requestCommand("leaseRevoke", message), (result) => {
      if (result.type !== "leaseRevoke") return;
      const header = this.headers.at(result.revision);
      call.respond(METHODS.leaseRevoke.response.toBytes({ header }));
    });
  }

  /**
   * Renews leases until the client ends the stream. A renewal that takes too
   * long ends the stream, so that the client tries another member.
   */
  private keepAlive(call: ServerCall, renewals: RenewalBatches): StreamHandler {
    const inBatch = renewals.forStream();
    let waiting = 0;
    let ended = false;
    call.sendHeaders();
    const pace = (): void => {
      if (waiting < MAX_RENEWALS && call.writableBytes() < UNREAD_BYTES) call.release();
      else call.hold();
    };
    call.onDrain = pace;
    const onRenewed = (id: string, revision: number, ttl: number): void => {
      const response = { header: this.headers.at(revision), id, ttl };
      call.send(METHODS.leaseKeepAlive.response.toBytes(response));
      if (--waiting === 0 && ended) call.finish(Status.ok);
      else pace();
    };
    return {
      onMessage: (message) => {
        const { id } = METHODS.leaseKeepAlive.request.decode(message);
        waiting++;
        pace();
        inBatch(() => {
          this.calls.execute(call, keepAliveCommand(id), (result) => {
            if (result.type === "leaseKeepAlive") onRenewed(id, result.revision, result.ttl);
          });
        });
      },
      onEnd: () => {
        ended = true;
        if (waiting === 0) call.finish(Status.ok);
      },
      end: (message) => call.finish(Status.unavailable, message),
    };
  }

  private timeToLive(call: ServerCall, message: Buffer): void {
    const { id, keys: wantsKeys } = METHODS.leaseTimeToLive.request.decode(message);
    const need: AccessCheck = (access) => (wantsKeys ? access.readLease(id) : access.known());
    this.calls.whenReadable(call, need, () => {
      const header = this.headers.at(this.store.revision);
      const lease = this.store.lease(id);
      if (lease === undefined) {
        const response = { header, id, ttl: -1, grantedTtl: 0, keys: [] };
        return call.respond(METHODS.leaseTimeToLive.response.toBytes(response));
      }
      // Round down, because some time has always passed: a new lease of 30 s reports 29, as in etcd.
      const ttl = Math.max(0, Math.ceil(this.expiry.remainingMs(lease) / 1000) - 1);
      const codec = METHODS.leaseTimeToLive.response;
      this.respondWithList(call, {
        head: codec.toBytes(codec.create({ header, id, ttl, grantedTtl: lease.ttl })),
        items: wantsKeys ? this.store.leaseKeys(id) : [],
        order: byteOrder,
        encode: (keys) => codec.toBytes(codec.create({ keys: keys.map(bytesOf) })),
      });
    });
  }

  private leases(call: ServerCall): void {
    const need: AccessCheck = (access) => {
      for (const { id } of this.store.leases()) {
        const refused = access.readLease(id);
        if (refused !== undefined) return refused;
      }
      return access.known();
    };
    this.calls.whenReadable(call, need, () => {
      const header = this.headers.at(this.store.revision);
      const codec = METHODS.leaseLeases.response;
      this.respondWithList(call, {
        head: codec.toBytes(codec.create({ header })),
        items: this.store.leases().map((it) => ({ id: it.id, left: this.expiry.remainingMs(it) })),
        // As in etcd, leases that expire first come first.
        order: (a, b) => a.left - b.left,
        encode: (leases) => codec.toBytes(codec.create({ leases })),
      });
    });
  }

  private respondWithList<T>(call: ServerCall, list: ListResponse<T>): void {
    const { head, items, order, encode } = list;
    if (items.length > PART_ITEMS) this.responder.start(call, this.store.pin(), sendList(call, list));
    else call.respond(Buffer.concat([head, encode(items.toSorted(order))]));
  }
}

/** A response that ends with a sorted list. */
interface ListResponse<T> {
  /** The encoded fields that precede the list. */
  readonly head: Uint8Array;
  readonly items: readonly T[];
  readonly order: (a: T, b: T) => number;
  readonly encode: (items: readonly T[]) => Uint8Array;
}

function* sendList<T>(call: ServerCall, { head, items, order, encode }: ListResponse<T>): Steps {
  const sorted = yield* sortInSteps(items, order);
  const parts = [head];
  for (let at = 0; at < sorted.length; at += PART_ITEMS) {
    parts.push(encode(sorted.slice(at, at + PART_ITEMS)));
    yield undefined;
  }
  if (
    !beginMessage(
      call,
      parts.reduce((sum, part) => sum + part.length, 0),
    )
  )
    return;
  for (const part of parts) {
    call.sendPart(part);
    yield undefined;
  }
  call.finish(Status.ok);
}

/** A random positive 63-bit id, as lower-case hexadecimal without leading zeros. */
export function freshLeaseId(): string {
  const bytes = randomBytes(8);
  bytes[0] = bytes[0]! & 0x7f;
  return bytes.toString("hex").replace(/^0+(?=.)/, "");
}
