/**
 * The connections of one server, and the renewal and expiry of their sessions. It uses no socket, and only the clock
 * and the random bytes of its settings, so it runs unchanged behind the client port and in the simulator.
 */

import { type ExpiringSet, Expiry } from "@quorate/service";

import type { Identity } from "../state/acl.ts";
import { encodeServerCommand } from "../state/commands.ts";
import type { SessionId } from "../state/session-id.ts";
import type { Session } from "../state/sessions.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { Connection, type ConnectionSettings, type Transport } from "./connection.ts";
import { Identification, type IdentitySettings } from "./identification.ts";
import { Reaper } from "./reaper.ts";
import { type CallLimits, ReplicatedTree, type TreeGroup } from "./replicated-tree.ts";
import { ServerTraffic } from "./traffic.ts";

export interface GatewaySettings extends ConnectionSettings, IdentitySettings, CallLimits {
  /** How long a container node stays after its last child was deleted. */
  readonly containerMs: number;
  /** How long a container node stays if it never gets a child. */
  readonly unusedContainerMs: number;
}

/** How many times per session timeout an active client's session is renewed in the log. */
const RENEWALS_PER_TIMEOUT = 4;
const RENEW_MS = 250;
const REAP_MS = 1000;

export class Gateway {
  readonly tree: ReplicatedTree;
  readonly connections: Set<Connection> = new Set();
  readonly traffic: ServerTraffic = new ServerTraffic();
  private readonly group: TreeGroup;
  private readonly settings: GatewaySettings;
  private readonly reaper: Reaper;
  private readonly expiry: Expiry<Session>;
  /** Functions that stop the periodic timers. */
  private timers: readonly (() => void)[] = [];

  constructor(group: TreeGroup, store: ZooKeeperStore, settings: GatewaySettings) {
    this.group = group;
    this.settings = settings;
    this.tree = new ReplicatedTree(group, store, settings);
    this.reaper = new Reaper(settings.containerMs, settings.unusedContainerMs);
    this.expiry = new Expiry(sessionsOf(store), group, settings.clock);
    group.listen(({ type }) => {
      const isElected = type === "role" && group.isLeader;
      if (isElected) group.submit(encodeServerCommand({ type: "lead" }), () => {});
    });
  }

  /**
   * Starts to renew sessions and delete expired nodes. Call it once the group is running, before the first connection.
   */
  start(): void {
    const { server, clock } = this.settings;
    // Announce this server's start in the log. The command must come before all requests from this server's clients, so
    // it has no timeout and waits as long as necessary.
    this.group.submit(encodeServerCommand({ type: "start", server }), () => {});
    this.tree.audit?.server("serverStart");
    this.timers = [clock.every(RENEW_MS, () => this.renew()), clock.every(REAP_MS, () => this.reap())];
  }

  /**
   * Creates the state for a new client connection.
   * @param identities - The client's address, and the subject of its certificate.
   */
  accept(transport: Transport, identities: readonly Identity[]): Connection {
    const { tree, traffic, settings } = this;
    const identification = new Identification(settings, identities);
    const connection = new Connection(tree, traffic, transport, identification, settings);
    this.connections.add(connection);
    return connection;
  }

  /** Cleans up after a connection has closed. */
  onClose(connection: Connection): void {
    this.connections.delete(connection);
    connection.onClose();
  }

  /** Stops the timers and fails all pending requests. */
  close(): void {
    for (const stop of this.timers) stop();
    this.expiry.close();
    this.tree.close();
    if (this.timers.length > 0) this.tree.audit?.server("serverStop");
    this.timers = [];
  }

  /**
   * Looks for empty containers and expired TTL nodes. Every server scans its tree, but only the leader proposes their
   * deletion.
   */
  private reap(): void {
    const paths = this.reaper.due(this.tree.store.tree, this.settings.clock.now(), this.group.nowMs);
    if (paths.length === 0 || !this.group.isLeader) return;
    this.tree.execute(encodeServerCommand({ type: "reap", paths }), () => {});
  }

  /** Renews the sessions of active clients, many in one command. */
  private renew(): void {
    const now = this.settings.clock.now();
    this.tree.checkLeader();
    const sessions: SessionId[] = [];
    for (const client of this.connections) {
      const isDue = now - client.renewedAt >= client.timeoutMs / RENEWALS_PER_TIMEOUT;
      if (client.session === 0 || !isDue || client.activeAt <= client.renewedAt) continue;
      client.renewedAt = now;
      if (client.isLocal) this.tree.local.renew(client.session, client.activeAt);
      else sessions.push(client.session);
    }
    this.tree.expireLocal(now);
    if (sessions.length === 0) return;
    this.tree.execute(encodeServerCommand({ type: "renew", server: this.settings.server, sessions }), () => {});
  }
}

/** Presents the store's sessions to the generic {@link Expiry}. Each renewal replaces the session object. */
function sessionsOf(store: ZooKeeperStore): ExpiringSet<Session> {
  return {
    all: () => store.sessions.all(),
    has: (id) => store.sessions.get(id) !== undefined,
    ttlMs: ({ timeoutMs }) => timeoutMs,
    expireCommand: (sessions) => encodeServerCommand({ type: "expire", sessions }),
  };
}
