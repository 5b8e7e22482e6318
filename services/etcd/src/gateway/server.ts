/**
 * The etcd gateway of one node: etcd's gRPC services on a replicated store. It holds connections
 * and pending calls, but no data.
 */

import { type Clock, type ExpiringSet, Expiry, GroupCalls, systemClock } from "@quorate/service";
import {
  type CallObserver,
  GrpcServer,
  Health,
  HEALTH_METHODS,
  HealthService,
  serveReflection,
} from "@quorate/grpc";
import { changeGroup, type ChangeMembers, type Group, type Node } from "@quorate/host";
import { type NodeId } from "@quorate/kernel";
import { type Address, type PortTls } from "@quorate/net";
import { type Registry } from "prom-client";

import { type EtcdResult } from "../state/results.ts";
import { MAX_TXN_OPS } from "../state/check.ts";
import { expireCommand } from "../state/commands.ts";
import { type EtcdStore, type LeaseInfo } from "../state/store.ts";
import { AutoCompaction, type Retention } from "./auto-compaction.ts";
import { Callers } from "./auth/callers.ts";
import { Passwords } from "./auth/passwords.ts";
import { type TokenOptions, tokensFor } from "./auth/token-options.ts";
import { type Tokens } from "./auth/tokens.ts";
import { Capacity } from "./capacity.ts";
import { CallCounts } from "./call-counts.ts";
import { Calls } from "./calls.ts";
import { Headers } from "./headers.ts";
import { HttpService } from "./http.ts";
import { JsonGateway } from "./json-gateway.ts";
import { ETCD_METHODS, ETCD_NAMES } from "./json-methods.ts";
import { LeaderGate } from "./leader-gate.ts";
import { type MemberUrls, MemberList } from "./members.ts";
import { GatewayMetrics } from "./metrics.ts";
import type { Denials } from "./operations.ts";
import { registerServices } from "./services.ts";
import { type WatchLimits, WatchService } from "./watch.ts";

export interface EtcdServerOptions {
  readonly node: Node;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  /** Initial URLs of the founders, from which their ids are computed. */
  readonly members: ReadonlyMap<NodeId, MemberUrls>;
  /**
   * Current URLs of a member, by its address in the log: `HOST:PORT`, or "" for founders. Default:
   * founders keep their URLs, and other members have only a peer URL.
   */
  readonly urlsOf?: (node: NodeId, address: string) => MemberUrls | undefined;
  /** Changes the members. Default: changes only this group. */
  readonly change?: ChangeMembers;
  readonly denials?: Denials;
  /** Distinguishes clusters with the same members. */
  readonly clusterToken?: string;
  /**
   * Timeout of calls that wait for the group. Default 7 s, as in etcd with its default election
   * timeout.
   */
  readonly requestTimeoutMs?: number;
  /** Measures that timeout. Tests supply their own. */
  readonly requestClock?: Clock;
  /**
   * Time without a leader, plus up to a third, after which streams of clients that require one end.
   * Default 3 s, as in etcd with its default election timeout.
   */
  readonly leaderlessMs?: number;
  /** Maximum length of a request in bytes. Default 1.5 MiB, as in etcd. */
  readonly requestBytes?: number;
  /** Maximum length of a response; that to a range may be twice as long. Default 64 MiB. */
  readonly responseBytes?: number;
  /** Size of keys, values and history at which writes are rejected. Default 2 GiB, as in etcd. */
  readonly quotaBytes?: number;
  /** Interval of progress notifications to idle watchers. Default 10 minutes. */
  readonly progressMs?: number | undefined;
  /** Maximum number of watchers on one stream. Default 100,000. */
  readonly watchersPerStream?: number;
  /** Maximum number of operations in a transaction. Default 128, as in etcd. */
  readonly txnOperations?: number;
  /** Compacts history regularly. Default: only clients compact. */
  readonly retention?: Retention | undefined;
  /** What clients get for a user's password. Default: simple tokens that expire after 5 minutes without a use. */
  readonly tokens?: TokenOptions;
  readonly observer?: CallObserver;
  /** For the metrics of this server. Default: the node's, which can take those of one server. */
  readonly registry?: Registry;
}

/** Additional length of a message around its request, as in etcd. */
const MESSAGE_OVERHEAD = 512 << 10;
/** Additional length of a command around its request. */
const COMMAND_OVERHEAD = 1;
const STOPPED = "etcdserver: server stopped";
/** Compacted history is removed in the background, for a few milliseconds at a time. */
const SWEEP_EVERY_MS = 50;
const SWEEP_MS = 5;
/** Changes between two looks at the clock. */
const SWEEP_CHANGES = 1024;

export class EtcdServer {
  private readonly server: GrpcServer;
  private readonly gate: LeaderGate;
  private readonly calls: GroupCalls<EtcdResult>;
  private readonly leases: Expiry<LeaseInfo>;
  private readonly health: HealthService;
  private readonly capacity: Capacity;
  private readonly watches: WatchService;
  private readonly metrics: GatewayMetrics;
  private readonly http: HttpService;
  private readonly tokens: Tokens;
  private readonly passwords: Passwords = new Passwords();
  private readonly stopListening: () => void;
  private readonly stopSweeping: () => void;
  private readonly compaction: AutoCompaction | undefined;

  constructor(options: EtcdServerOptions) {
    const { node, group, store, registry = node.metrics.registry } = options;
    const { requestBytes = 3 << 19, txnOperations = MAX_TXN_OPS } = options;
    const counts = new CallCounts(options.observer);
    const { warnings, turn } = node;
    this.server = new GrpcServer({
      maxMessageBytes: requestBytes + MESSAGE_OVERHEAD,
      turn,
      warnings,
      onHttp1: (incoming, first) => this.http.accept(incoming, first),
      onError: (error) => node.logger.error({ err: error }, "a call failed"),
      observer: counts,
    });
    // Values are a third longer in base64.
    const limits = { requestBytes: 2 * (requestBytes + MESSAGE_OVERHEAD), txnOperations };
    const gateway = new JsonGateway(this.server, limits, counts);
    const hasLeader = (): boolean => group.log.leader !== undefined;
    const leaderlessMs = options.leaderlessMs ?? 3000;
    this.gate = new LeaderGate(this.server, hasLeader, leaderlessMs / 3, systemClock);
    const token = options.clusterToken ?? "quorate";
    const memberList = memberListOf(options, token);
    const headers = new Headers(memberList, () => group.log.term);
    this.calls = new GroupCalls(group, {
      timeoutMs: options.requestTimeoutMs ?? 7000,
      clock: options.requestClock ?? systemClock,
      commandBytes: requestBytes + COMMAND_OVERHEAD,
      onError: (error) => node.logger.error({ err: error }, "a call failed"),
    });
    this.leases = new Expiry(leasesOf(store), group, systemClock);
    this.tokens = tokensFor(store, options.tokens);
    const callers = new Callers(store, this.tokens);
    const watchLimits = watchLimitsOf(options, requestBytes);
    this.watches = new WatchService(store, callers, headers, watchLimits, systemClock);
    const calls = new Calls(this.calls, callers);
    this.capacity = new Capacity(options.quotaBytes ?? 2 ** 31, store, calls);
    const { capacity } = this;
    this.http = new HttpService({ node, group, store, registry, capacity, gateway });
    this.stopSweeping = systemClock.every(SWEEP_EVERY_MS, () => sweep(store, systemClock));
    this.compaction =
      options.retention && new AutoCompaction(store, group, options.retention, systemClock);
    registerServices(this.gate, {
      store,
      group,
      calls,
      callers,
      headers,
      capacity,
      leases: this.leases,
      watches: this.watches,
      memberList,
      change: options.change ?? changeGroup(group),
      token,
      tokens: this.tokens,
      passwords: this.passwords,
      denials: options.denials ?? {},
      responseBytes: options.responseBytes ?? 64 << 20,
      txnOperations,
    });
    serveReflection(this.server, [...ETCD_METHODS, ...HEALTH_METHODS], ETCD_NAMES);
    this.health = new HealthService(this.server);
    this.metrics = this.observe(registry, options, counts, calls);
    this.stopListening = group.listen((output) => {
      if (output.type !== "role") this.watches.advance();
    });
  }

  /** Whether the store exceeds its quota with the pending writes and these further bytes. */
  isFull(addedBytes: number): boolean {
    return !this.capacity.hasRoomBeside(addedBytes);
  }

  /** The alarms because of which this member rejects writes: `NOSPACE`, `CORRUPT`. */
  get alarms(): readonly string[] {
    return this.capacity.alarms;
  }

  /** Number of calls that wait for the group, and of watchers. */
  get load(): { readonly pending: number; readonly watchers: number } {
    return { pending: this.calls.size, watchers: this.watches.hub.size };
  }

  /** Bytes received from and sent to clients. */
  get traffic(): { readonly received: number; readonly sent: number } {
    return { received: this.server.receivedBytes, sent: this.server.sentBytes };
  }

  /** @throws ListenError */
  listen(address: Address, tls?: PortTls): Promise<Address> {
    return this.server.listen(address, tls);
  }

  /** Opens a port for metrics and health checks, without access to keys. @throws ListenError */
  listenForMetrics(address: Address, tls?: PortTls): Promise<Address> {
    return this.http.listenForMetrics(address, tls);
  }

  /** Rejects new calls, lets running ones finish for `graceMs`, then closes. */
  async close(graceMs: number): Promise<void> {
    this.health.set("", Health.notServing);
    this.stopListening();
    this.stopSweeping();
    this.compaction?.close();
    this.watches.close(STOPPED);
    this.gate.close();
    this.leases.close();
    const closed = this.server.close(graceMs);
    this.calls.close();
    await closed;
    await this.http.close();
    this.tokens.close();
    await this.passwords.close();
    this.metrics.close();
  }

  private observe(
    registry: Registry,
    { node, group, store }: EtcdServerOptions,
    counts: CallCounts,
    commands: Calls,
  ): GatewayMetrics {
    const { calls, watches } = this;
    return new GatewayMetrics(registry, {
      group,
      store,
      counts,
      quotaBytes: this.capacity.bytes,
      node: node.metrics,
      pending: () => calls.size,
      failed: () => commands.failed,
      watching: () => {
        const { size: watchers, slow } = watches.hub;
        return { watchers, slow, streams: watches.size };
      },
      traffic: () => this.traffic,
    });
  }
}

/** Founders keep their URLs, and other members have only a peer URL. */
function urlsFrom(
  founders: ReadonlyMap<NodeId, MemberUrls>,
): NonNullable<EtcdServerOptions["urlsOf"]> {
  return (name, address) => {
    if (address === "") return founders.get(name);
    return { peerUrls: [`http://${address}`], clientUrls: [] };
  };
}

function memberListOf(options: EtcdServerOptions, token: string): MemberList {
  const { node, group, members: founders, urlsOf = urlsFrom(founders) } = options;
  return new MemberList({ self: node.name, founders, token, group, urlsOf });
}

function watchLimitsOf(options: EtcdServerOptions, requestBytes: number): WatchLimits {
  const { logger } = options.node;
  return {
    fragmentBytes: requestBytes + MESSAGE_OVERHEAD,
    progressMs: options.progressMs ?? 600_000,
    watchersPerStream: options.watchersPerStream ?? 100_000,
    onError: (error: unknown) => logger.error({ err: error }, "a watch stream failed"),
  };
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
