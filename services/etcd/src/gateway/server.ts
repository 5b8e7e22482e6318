/**
 * The etcd gateway of one node: etcd's gRPC services on a replicated store. It holds connections
 * and pending calls, but no data.
 */

import { type Clock, drain, type StateSize, systemClock, type View } from "@quorate/service";
import {
  type CallObserver,
  GrpcServer,
  type GrpcServerOptions,
  Health,
  HEALTH_SCHEMA,
  HealthService,
  serveReflection,
} from "@quorate/grpc";
import { changeGroup, type ChangeMembers, type Group, type Node } from "@quorate/host";
import { type NodeId } from "@quorate/kernel";
import { type Address, heapPart, type Listener, type PortTls } from "@quorate/net";
import { type Registry } from "@prometheus-io/client";

import { type EtcdResult } from "../state/results.ts";
import { type MemberSettings } from "../settings.ts";
import { type EtcdStore } from "../state/store.ts";
import { AutoCompaction, retentionOf } from "./auto-compaction.ts";
import { Callers } from "./auth/callers.ts";
import { Passwords } from "./auth/passwords.ts";
import { type TokenOptions, tokensFor } from "./auth/token-options.ts";
import { type Tokens } from "./auth/tokens.ts";
import type { Capacity } from "./capacity.ts";
import { CallCounts } from "./metrics/call-counts.ts";
import { GatewayCore } from "./core.ts";
import { Headers } from "./headers.ts";
import { HttpService } from "./http.ts";
import { JsonGateway } from "./json/json-gateway.ts";
import { METHODS } from "../wire/methods.ts";
import { limitsOf, MESSAGE_OVERHEAD } from "./limits.ts";
import { type Founding, type MemberUrls, MemberList } from "./members.ts";
import { GatewayMetrics } from "./metrics/metrics.ts";
import type { Denials } from "./operator-gate.ts";
import { registerAdministration } from "./administration.ts";
import { etcdViews } from "./views/etcd-views.ts";
import { DEFAULT_ACCESS } from "./web-access.ts";

export interface EtcdServerOptions {
  readonly node: Node;
  readonly group: Group<EtcdResult>;
  readonly store: EtcdStore;
  readonly settings: MemberSettings;
  /** Returns what the ids of the cluster and its founders are computed from. */
  readonly founding: () => Founding;
  /** Returns a member's current URLs, given its address in the log, which is `HOST:PORT`, or "" for a founder. */
  readonly urlsOf: (node: NodeId, address: string) => MemberUrls | undefined;
  /** Carries out membership changes. By default, only this group's membership is changed. */
  readonly change?: ChangeMembers;
  readonly denials?: Denials;
  /** Distinguishes clusters with the same members. */
  readonly clusterToken?: string;
  /**
   * The election timeout. If it is above etcd's default of 1 s, three other values grow with it: the minimum lease TTL,
   * and the defaults of `requestTimeoutMs` and `leaderlessMs`.
   */
  readonly electionMs?: number | undefined;
  /** The interval between a leader's heartbeats, for the metric that counts late ones. Default: 100 ms, as in etcd. */
  readonly heartbeatMs?: number | undefined;
  /** Timeout for calls that wait for the replicated group. Default: 5 s plus two election timeouts, as in etcd. */
  readonly requestTimeoutMs?: number;
  /** The clock for all timers except the request timeout. Default: the system clock. */
  readonly clock?: Clock;
  /** The clock that measures `requestTimeoutMs`. Tests supply their own. */
  readonly requestClock?: Clock;
  /**
   * How long the member may be without a leader before it ends the streams that require a leader.
   * The check is periodic, so this may happen up to a third earlier. Default: three election timeouts, as in etcd.
   */
  readonly leaderlessMs?: number;
  /**
   * The kind of token that a client gets when it logs in. Default: simple tokens that expire after 5 minutes without a
   * use.
   */
  readonly tokens?: TokenOptions;
  readonly observer?: CallObserver;
  /**
   * The registry for this server's metrics. Default: the node's registry, which can hold the metrics of only one etcd
   * server.
   */
  readonly registry?: Registry;
}

/** Maximum number of client connections: as many as fit into an eighth of the heap at 8 KiB each. */
const MAX_CONNECTIONS = Math.floor(heapPart(1 / 8) / 8192);

export class EtcdServer {
  /** The endpoints through which the status page browses this store. */
  readonly views: readonly View[];
  private readonly server: GrpcServer;
  /**
   * The server that accepts HTTP requests. If HTTP has its own ports, this is a second server without gRPC methods;
   * otherwise it is `server`.
   */
  private readonly httpServer: GrpcServer;
  private readonly core: GatewayCore;
  private readonly health: HealthService;
  private readonly stopReportingHealth: () => void;
  private readonly stopReportingSpace: () => void;
  private readonly metrics: GatewayMetrics;
  private readonly http: HttpService;
  private readonly tokens: Tokens;
  private readonly passwords: Passwords;
  private readonly compaction: AutoCompaction | undefined;

  constructor(options: EtcdServerOptions) {
    const { node, group, store, clock = systemClock, registry = node.metrics.registry } = options;
    const limits = limitsOf(options);
    const { maxRequestBytes, maxTxnOps } = limits;
    const onError = (error: unknown): void => node.logger.error({ err: error }, "a call failed");
    const counts = new CallCounts(options.observer);
    const { warnings, turn } = node;
    const { maxConcurrentStreams, bcryptCost, member } = options.settings;
    this.passwords = new Passwords(bcryptCost);
    const common: GrpcServerOptions = {
      limits: { maxConcurrentStreams, ...member?.keepalive },
      maxMessageBytes: maxRequestBytes + MESSAGE_OVERHEAD,
      turn,
      warnings,
      port: { connections: MAX_CONNECTIONS, connectionsPerAddress: MAX_CONNECTIONS },
      onError,
      observer: counts,
    };
    const grpc: GrpcServerOptions = { ...common, admit: (socket, answer) => this.core.room.admit(socket, answer) };
    const hasHttpPorts = Boolean(member?.httpListeners.length);
    this.httpServer = new GrpcServer({
      ...(hasHttpPorts ? common : grpc),
      onHttp1: (incoming, first) => this.http.accept(incoming, first),
      onHttpRequest: (request, response) => this.http.onRequest(request, response),
    });
    this.server = hasHttpPorts ? new GrpcServer(grpc) : this.httpServer;
    const access = member ?? DEFAULT_ACCESS;
    // JSON requests get a higher size limit, because base64 makes values a third longer.
    const jsonLimits = { requestBytes: 2 * (maxRequestBytes + MESSAGE_OVERHEAD), maxTxnOps, maxConcurrentStreams };
    const gateway = new JsonGateway(this.server, jsonLimits, counts, access.origins);
    const token = options.clusterToken ?? "quorate";
    const memberList = new MemberList({ ...options, self: node.name, token });
    const headers = new Headers(memberList, () => group.log.term);
    this.tokens = tokensFor(store, node.clock.wallMs, options.tokens);
    const callers = new Callers(store, this.tokens, member?.certificatesNameUsers);
    const clocks = { clock, requestClock: options.requestClock };
    const askToReconnect = this.server.askToReconnect.bind(this.server);
    const parts = { router: this.server, group, store, headers, callers, onError, askToReconnect, ...clocks };
    this.core = new GatewayCore(parts, limits);
    const { capacity } = this.core;
    this.http = new HttpService({ node, group, store, registry, capacity, gateway, access });
    const retention = retentionOf(options.settings.autoCompactionRetention);
    this.compaction = retention && new AutoCompaction(store, group, retention, clock);
    this.stopReportingSpace = reportSpace(capacity, options, clock);
    const users = { store, group, tokens: this.tokens, passwords: this.passwords };
    this.views = etcdViews({ ...users, callers, calls: this.core.groupCalls });
    registerAdministration(this.core, {
      ...users,
      memberList,
      change: options.change ?? changeGroup(group),
      maxLearners: member?.maxLearners,
      token,
      denials: options.denials ?? {},
    });
    const services = new Set(Object.values(METHODS).map(({ schema }) => schema.parent));
    serveReflection(this.server, [...services, HEALTH_SCHEMA]);
    this.health = new HealthService(this.server);
    this.stopReportingHealth = reportHealth(this.health, group);
    this.metrics = this.observe(registry, options, counts, memberList);
  }

  /** The active alarms that make this member reject writes: `NOSPACE`, `CORRUPT`. */
  get alarms(): readonly string[] {
    return this.core.capacity.alarms;
  }

  get size(): StateSize {
    return this.core.capacity.size;
  }

  /** The number of calls that wait for the replicated group, and the number of watchers. */
  get load(): { readonly pending: number; readonly watchers: number } {
    return { pending: this.core.pending, watchers: this.core.watches.hub.size };
  }

  /** Bytes received from and sent to clients. */
  get traffic(): { readonly received: number; readonly sent: number } {
    return { received: this.server.receivedBytes, sent: this.server.sentBytes };
  }

  /**
   * Opens a client port.
   * @throws ListenError if the address is not available.
   */
  listen(address: Listener, tls?: PortTls): Promise<Address> {
    return this.server.listen(address, tls);
  }

  /**
   * Opens a port for HTTP, without gRPC.
   * @throws ListenError if the address is not available.
   */
  listenForHttp(address: Listener, tls?: PortTls): Promise<Address> {
    return this.httpServer.listen(address, tls);
  }

  /**
   * Opens a port for metrics and health checks, without access to keys.
   * @throws ListenError if the address is not available.
   */
  listenForMetrics(address: Address, tls?: PortTls): Promise<Address> {
    return this.http.listenForMetrics(address, tls);
  }

  /**
   * Shuts down gracefully. Clients are told to go away, and their running calls get up to `graceMs` to finish. Then the
   * server closes.
   */
  async close(graceMs: number): Promise<void> {
    this.stopReportingHealth();
    this.stopReportingSpace();
    this.health.set("", Health.notServing);
    this.compaction?.close();
    const closed = Promise.all([this.server.close(graceMs), this.httpServer.close(graceMs)]);
    this.core.gate.drain();
    // Also wait for commands whose call has already ended. For example, a cancelled Lock call still has to delete its
    // key from the lock's queue.
    await Promise.all([closed, drain(() => this.core.pending > 0, graceMs)]);
    this.core.close();
    await this.http.close();
    this.tokens.close();
    await this.passwords.close();
    this.metrics.close();
  }

  private observe(
    registry: Registry,
    { node, group, store, clock = systemClock, heartbeatMs = 100 }: EtcdServerOptions,
    counts: CallCounts,
    memberList: MemberList,
  ): GatewayMetrics {
    const { calls, watches } = this.core;
    return new GatewayMetrics(registry, {
      group,
      store,
      counts,
      calls,
      clock,
      heartbeatMs,
      self: () => memberList.self,
      members: () => memberList.members,
      healthChecks: this.http.healthChecks,
      quotaBytes: () => this.core.capacity.bytes,
      node: node.metrics,
      pending: () => this.core.pending,
      failed: () => calls.failed,
      watching: () => {
        const { size: watchers, slow, sentEvents: events } = watches.hub;
        return { watchers, slow, events, streams: watches.size };
      },
      traffic: () => this.traffic,
    });
  }
}

/**
 * Keeps gRPC's health status at "serving" exactly while the member answers serializable reads. Returns a function that
 * stops the updates.
 */
function reportHealth(health: HealthService, group: EtcdServerOptions["group"]): () => void {
  const update = (): void => health.set("", group.readFault === "" ? Health.serving : Health.notServing);
  update();
  return group.listen(({ type }) => {
    if (type === "fault" || type === "caughtUp") update();
  });
}

/**
 * Logs when the store becomes full, and when it has room again. It checks once a second, so that a store at the edge of
 * its quota cannot flood the log. Returns a function that stops the checks.
 */
function reportSpace(capacity: Capacity, { node, group, store }: EtcdServerOptions, clock: Clock): () => void {
  let wasFull = false;
  return clock.every(1000, () => {
    if (capacity.isFull === wasFull) return;
    wasFull = !wasFull;
    const facts = { ...capacity.size, historyBytes: store.sizes().historyTotal };
    if (!wasFull) return node.logger.info(facts, `${group.name} has room again, and accepts all writes`);
    const remedy = "delete keys and run quorate kv compact, or raise the quota on all members";
    node.logger.warn(facts, `${group.name} is full, and rejects puts, leases and locks: ${remedy}`);
  });
}
