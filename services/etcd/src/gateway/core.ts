/**
 * The part of the gateway that serves keys, watches, leases, locks and elections. It has no sockets and takes time from
 * a clock, so the server and the simulator run the same code.
 */

import type { Group } from "@quorate/host";
import { type Clock, type ExpiringSet, Expiry, GroupCalls } from "@quorate/service";

import { expireCommand } from "../state/commands.ts";
import type { EtcdResult } from "../state/results.ts";
import type { EtcdStore, LeaseInfo } from "../state/store.ts";
import type { Callers } from "./auth/callers.ts";
import { Calls } from "./calls.ts";
import { Capacity } from "./capacity.ts";
import { EarlyCompaction } from "./early-compaction.ts";
import type { Headers } from "./headers.ts";
import { KvService } from "./kv.ts";
import { LeaderGate, MAX_CUT_OFF_TICKS, type Router } from "./leader-gate.ts";
import { freshLeaseId, LeaseService } from "./leases.ts";
import { ElectionService } from "./locks/election-service.ts";
import { LockService } from "./locks/lock-service.ts";
import { Queue } from "./locks/queue.ts";
import { RenewalBatches } from "./renewal-batches.ts";
import { Responder } from "./responder.ts";
import { WaitingRoom } from "./waiting-room.ts";
import { type WatchLimits, WatchService } from "./watch/watch.ts";

export interface CoreParts {
  readonly router: Router;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  readonly headers: Headers;
  readonly callers: Callers;
  readonly clock: Clock;
  /** If set, this clock measures the timeouts of calls instead of `clock`. */
  readonly requestClock?: Clock | undefined;
  /** Chooses the ids for LeaseGrant. They are random by default, and the simulator derives them from its seed. */
  readonly newLeaseId?: () => string;
  /** Sends a GOAWAY on all connections. It is missing in the simulator, which has none. */
  readonly askToReconnect?: () => void;
  /** Receives errors that have ended a call or a stream. */
  readonly onError: (error: unknown) => void;
}

/** The gateway's limits. `EtcdSettings` and `EtcdServerOptions` describe them. */
export interface CoreLimits extends Omit<WatchLimits, "onError"> {
  readonly requestTimeoutMs: number;
  readonly leaderlessMs: number;
  /** The minimum TTL of a lease in seconds. A shorter lease could expire during a leader election. */
  readonly minTtl: number;
  readonly maxRequestBytes: number;
  readonly quotaBytes: number;
  readonly quotaMemoryBytes: number;
  readonly maxTxnOps: number;
}

/** Number of bytes that a command adds to its encoded request. */
const COMMAND_OVERHEAD = 1;
/** Compacted history is removed in the background, for a few milliseconds at a time. */
const SWEEP_EVERY_MS = 50;
const SWEEP_MS = 5;
/** While compacted history is removed, the clock is checked after every 1024 changes. */
const SWEEP_CHANGES = 1024;

export class GatewayCore {
  readonly gate: LeaderGate;
  readonly room: WaitingRoom;
  readonly headers: Headers;
  readonly calls: Calls;
  readonly capacity: Capacity;
  readonly watches: WatchService;
  readonly groupCalls: GroupCalls<EtcdResult>;
  private readonly responder: Responder;
  private readonly leases: Expiry<LeaseInfo>;
  private readonly earlyCompaction: EarlyCompaction | undefined;
  private readonly stopListening: () => void;
  private readonly stopSweeping: () => void;

  constructor(parts: CoreParts, limits: CoreLimits) {
    const { router, group, store, headers, callers, clock, onError } = parts;
    this.headers = headers;
    this.groupCalls = new GroupCalls(group, {
      timeoutMs: limits.requestTimeoutMs,
      clock: parts.requestClock ?? clock,
      commandBytes: limits.maxRequestBytes + COMMAND_OVERHEAD,
      onError,
    });
    this.room = new WaitingRoom({ group, clock, timeoutMs: limits.requestTimeoutMs, onError });
    this.gate = new LeaderGate(router, group, this.room, limits.leaderlessMs / MAX_CUT_OFF_TICKS, clock);
    this.calls = new Calls(this.groupCalls, callers, this.room, clock);
    this.capacity = new Capacity(group, limits, store, this.calls);
    this.leases = new Expiry(leasesOf(store), group, clock);
    this.responder = new Responder(clock, onError);
    const watchParts = { store, callers, headers, responder: this.responder };
    this.watches = new WatchService(watchParts, { ...limits, onError }, clock);

    const { gate, calls, capacity, responder, watches } = this;
    const queue = new Queue(store, watches.hub, calls, capacity);
    const shared = { ...limits, store, calls, headers, capacity, responder };
    new KvService(shared).register(gate);
    const leaseParts = { ...shared, expiry: this.leases, newLeaseId: parts.newLeaseId ?? freshLeaseId };
    new LeaseService(leaseParts).register(gate, new RenewalBatches(clock));
    new LockService(store, queue, calls, headers).register(gate);
    new ElectionService(store, watches.hub, queue, calls, callers, headers).register(gate);
    watches.register(gate);

    const earlyParts = { store, calls: this.groupCalls, capacity, clock, sweep: () => sweep(store, clock) };
    this.earlyCompaction = limits.compactsEarly ? new EarlyCompaction(earlyParts) : undefined;
    this.stopSweeping = clock.every(SWEEP_EVERY_MS, () => {
      sweep(store, clock);
      this.earlyCompaction?.check();
    });
    this.stopListening = group.listen((output) => {
      if (output.type === "role") gate.onRole();
      else if (output.type !== "fault") watches.advance();
      if (output.type === "fault" && output.reason !== "") {
        // A member asks its clients to reconnect only if it has a fault, because then it cannot serve even a read.
        gate.onFault();
        parts.askToReconnect?.();
      }
      this.room.release();
      this.earlyCompaction?.check();
    });
  }

  /** Number of calls that wait for the replicated group to answer. */
  get pending(): number {
    return this.groupCalls.size;
  }

  /** Ends all watches and pending calls. */
  close(): void {
    this.stopListening();
    this.stopSweeping();
    this.earlyCompaction?.close();
    this.watches.close("etcdserver: server stopped");
    this.responder.close("etcdserver: server stopped");
    this.gate.close();
    this.leases.close();
    this.groupCalls.close();
  }
}

function leasesOf(store: EtcdStore): ExpiringSet<LeaseInfo> {
  return {
    all: () => store.leases(),
    has: (id) => store.lease(id) !== undefined,
    ttlMs: ({ ttl }) => ttl * 1000,
    expireCommand,
  };
}

function sweep(store: EtcdStore, clock: Clock): void {
  const end = clock.now() + SWEEP_MS;
  while (!store.sweep(SWEEP_CHANGES) && clock.now() < end);
}
