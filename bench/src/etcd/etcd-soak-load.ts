/**
 * A mixed etcd workload like that of a real application, spread over all members. 16 clients read, rewrite and delete
 * 32,000 keys, 4 take leases, 4 compete for a lock, and 20 watch the keys.
 */

import { setTimeout as pause } from "node:timers/promises";

import {
  bytesOf,
  COMPARE_RESULT,
  COMPARE_TARGET,
  compareMessage,
  METHODS,
  prefixEnd,
  watchCreateRequest,
} from "@quorate/etcd/wire";
import type { GrpcConnection, GrpcMethod } from "@quorate/grpc/client";

const WRITERS = 16;
const KEYS_EACH = 2000;
const VALUE = Buffer.alloc(500, "v");
const SESSIONS = 4;
const LOCKERS = 4;
const WATCHERS = 20;
const KEPT_REVISIONS = 1000;
const CALL_MS = 30_000;

export class SoakLoad {
  /** Number of completed key requests. Requests for leases and locks are not counted. */
  requests = 0;
  events = 0;
  errors = 0;
  private readonly connections: readonly GrpcConnection[];
  private readonly loops: Promise<void>[] = [];
  private isStopping = false;
  /** Number of calls so far. It picks the member for the next call, round-robin. */
  private turn = 0;

  /** @param connections - One connection to each member. */
  constructor(connections: readonly GrpcConnection[]) {
    this.connections = connections;
  }

  /** @param perSecond - The total rate of key requests over all clients. */
  start(perSecond: number): void {
    for (let i = 0; i < WATCHERS; i++) void this.watch(`soak/${i % WRITERS}/`);
    for (let i = 0; i < WRITERS; i++) this.repeat((1000 * WRITERS) / perSecond, () => this.useKey(i));
    for (let i = 0; i < SESSIONS; i++) this.repeat(200, () => this.holdLease(i));
    for (let i = 0; i < LOCKERS; i++) this.repeat(30, () => this.tryLock());
  }

  async compact(): Promise<void> {
    const { header } = await this.call(METHODS.range, METHODS.range.request.create({ key: bytesOf("soak/0/0") }));
    const revision = Math.max(1, header!.revision - KEPT_REVISIONS);
    await this.call(METHODS.compact, METHODS.compact.request.create({ revision }));
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.loops);
    for (const connection of this.connections) connection.close();
  }

  private async watch(prefix: string): Promise<void> {
    const { send, responses } = this.next().stream(METHODS.watch);
    const value = watchCreateRequest.create({ key: bytesOf(prefix), rangeEnd: bytesOf(prefixEnd(prefix)) });
    send({ requestUnion: { type: "createRequest", value } });
    for await (const { events, canceled } of responses) {
      if (canceled) break;
      this.events += events.length;
    }
    if (!this.isStopping) this.errors++;
  }

  /**
   * Runs a step repeatedly, `intervalMs` apart on average. After slow steps it catches up by running the next ones
   * immediately, but it makes up for at most one second.
   */
  private repeat(intervalMs: number, step: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      let dueMs = performance.now();
      while (!this.isStopping) {
        await step().catch(() => this.errors++);
        const nowMs = performance.now();
        dueMs = Math.max(dueMs + intervalMs, nowMs - 1000);
        if (dueMs > nowMs) await pause(dueMs - nowMs);
      }
    };
    this.loops.push(loop());
  }

  private async useKey(writer: number): Promise<void> {
    const key = bytesOf(`soak/${writer}/${Math.floor(Math.random() * KEYS_EACH)}`);
    const choice = Math.random();
    if (choice < 0.5) {
      await this.call(METHODS.put, METHODS.put.request.create({ key, value: VALUE }));
    } else if (choice < 0.8) {
      await this.call(METHODS.range, METHODS.range.request.create({ key }));
    } else if (choice < 0.9) {
      const branches = { success: [putOf(key, bytesOf("x"))], failure: [putOf(key, VALUE)] };
      await this.call(METHODS.txn, { compare: [isMissing(key)], ...branches });
    } else {
      await this.call(METHODS.deleteRange, METHODS.deleteRange.request.create({ key }));
    }
    this.requests++;
  }

  /** Takes a lease and attaches a key to it. Half of these leases are revoked, and the others are left to expire. */
  private async holdLease(session: number): Promise<void> {
    const { id } = await this.call(METHODS.leaseGrant, METHODS.leaseGrant.request.create({ ttl: 5 }));
    const key = bytesOf(`session/${session}/${Date.now()}`);
    await this.call(METHODS.put, METHODS.put.request.create({ key, value: bytesOf("here"), lease: id }));
    await pause(200);
    if (Math.random() < 0.5) await this.call(METHODS.leaseRevoke, { id });
  }

  /** Tries to take a lock the way the npm package etcd3 does: with a single leased key and no queue of waiters. */
  private async tryLock(): Promise<void> {
    const { id } = await this.call(METHODS.leaseGrant, METHODS.leaseGrant.request.create({ ttl: 10 }));
    const key = bytesOf("soak-lock");
    const request = { compare: [isMissing(key)], success: [putOf(key, bytesOf(""), id)], failure: [] };
    if ((await this.call(METHODS.txn, request)).succeeded) await pause(5);
    await this.call(METHODS.leaseRevoke, { id });
  }

  /** @throws Error with the message of the server */
  private async call<Request, Response>(method: GrpcMethod<Request, Response>, request: Request): Promise<Response> {
    const { response, message } = await this.next().unary(method, request, { timeoutMs: CALL_MS });
    if (response === undefined) throw new Error(`${method.path}: ${message}`);
    return response;
  }

  private next(): GrpcConnection {
    return this.connections[this.turn++ % this.connections.length]!;
  }
}

function putOf(key: Uint8Array, value: Uint8Array, lease = "") {
  return { request: { type: "requestPut", value: METHODS.put.request.create({ key, value, lease }) } } as const;
}

function isMissing(key: Uint8Array) {
  const targetUnion = { type: "version", value: 0 } as const;
  return compareMessage.create({ key, target: COMPARE_TARGET.version, result: COMPARE_RESULT.equal, targetUnion });
}
