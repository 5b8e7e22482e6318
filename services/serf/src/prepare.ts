/**
 * Runs a Serf agent inside a Quorate node. It joins the agents of the other nodes, and external Serf agents can join
 * it. The node does not depend on the agent, and keeps running if it stops.
 */

import { pause } from "@quorate/calls";
import { OPERATOR_HEADER } from "@quorate/http";
import { type Address, isLoopback, resolver } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import type { PreparedService, ServiceHost } from "@quorate/service";

import { agentConfig } from "./agent/config.ts";
import { readKeyring } from "./agent/files.ts";
import { joinAll } from "./join-nodes.ts";
import { SerfService } from "./server.ts";
import type { SerfSettings } from "./settings.ts";

/** Protocol settings for nodes that are in one data centre. */
const PROTOCOL = {
  // With these values leaving takes about 0.4 s, so that nodes stop quickly.
  gossipIntervalMs: 100,
  leaveBroadcastMs: 200,
  leavePropagationMs: 30,
  // Node names are unique by configuration. An apparent name conflict only means that a node has moved to a new
  // address, so it must not stop the agent.
  resolveConflicts: false,
  deadNodeReclaimMs: 1000,
};
/**
 * How long a stopping node waits for its Serf agent to leave the cluster. After that it stops the agent anyway, and the
 * other members see a failure.
 */
const LEAVE_MS = 1000;

export function prepare(host: ServiceHost, settings: SerfSettings): PreparedService {
  const agent = new NodeAgent(host, settings);
  return {
    listen: () => agent.start(),
    close: (graceMs) => agent.stop(graceMs),
    stats: () => {
      const stats = Object.entries(agent.service?.agent.stats() ?? {});
      return Object.fromEntries(stats.filter(([name]) => MEMBER_COUNTS.has(name)));
    },
    membership: () => agent.membership(),
  };
}

/** The agent's statistics that appear in the node's status. `serf info` prints all of them. */
const MEMBER_COUNTS: ReadonlySet<string> = new Set(["members", "failed", "left"]);

class NodeAgent {
  service: SerfService | undefined;
  private readonly host: ServiceHost;
  private readonly settings: SerfSettings;
  private readonly stopping = new AbortController();

  constructor(host: ServiceHost, settings: SerfSettings) {
    this.host = host;
    this.settings = settings;
  }

  async start(): Promise<Readonly<Record<string, Address>>> {
    const { host, settings } = this;
    const { logger, node, members } = host;
    const listen = host.listenAt("serf");
    const own = members.find(({ name }) => name === node.name)!;
    // Resolve the host names, because gossip messages can carry only IP addresses.
    const advertised = await ipOf(own.host);
    const bind = { host: await ipOf(listen.host), port: listen.port };
    const keyringFile = settings.gossipKeyFile === "" ? undefined : settings.gossipKeyFile;
    const service = new SerfService({
      config: agentConfig(node.name, {
        bind,
        advertise: { host: advertised, port: bind.port },
        tags: { role: "quorate", http: host.addressOf({ ...own, host: advertised }, "http") },
        keyring: keyringFile === undefined ? undefined : readKeyring(keyringFile),
        keyringFile,
        protocol: PROTOCOL,
      }),
      // Serf's RPC protocol has no TLS, so its port listens only on loopback. If the node uses a gossip key or requires
      // client certificates, the port is not opened at all, because it would offer a way around those checks.
      rpc:
        keyringFile !== undefined || host.clientCertificates === "required"
          ? undefined
          : { host: isLoopback(bind.host) ? bind.host : "127.0.0.1", port: host.listenAt("serf-rpc").port },
      isOperatorKey: (key, client) => host.denialOf(client, (name) => name === OPERATOR_HEADER && key) === undefined,
      // The cast is safe because the node's logger was created with a `LogLevel`.
      logLevel: logger.level as LogLevel,
      onStopped: (reason) => {
        logger.error({ reason: reason?.message ?? "an RPC client has made the agent leave" }, "agent stopped");
      },
    });
    const { gossip, rpc } = await service.start();
    service.registerMetrics(node.metrics.registry);
    this.service = service;
    void this.joinOthers(service);
    const serf = { host: listen.host, port: gossip.port };
    return rpc === undefined ? { serf } : { serf, "serf-rpc": rpc };
  }

  private joinOthers({ agent }: SerfService): Promise<void> {
    const { members, node, addressOf } = this.host;
    const { signal } = this.stopping;
    const others = members.filter(({ name }) => name !== node.name);
    return joinAll(agent, {
      addresses: new Map(others.map((other) => [other.name, () => addressOf(other, "serf")])),
      signal,
      pause: (ms) => pause(ms, { signal }),
      warn: (reason) => node.warnings.warn("serf", reason),
    });
  }

  async stop(graceMs: number): Promise<void> {
    const { service, stopping } = this;
    if (service === undefined || stopping.signal.aborted) return;
    stopping.abort();
    if (graceMs > 0) {
      // Cancel the timeout once the leave is done, because a pending timer would delay the process's exit.
      const left = new AbortController();
      await Promise.race([service.leave().catch(() => {}), pause(LEAVE_MS, { signal: left.signal })]);
      left.abort();
    }
    service.stop();
  }

  membership(): Readonly<Record<string, string>> {
    const members = this.service?.agent.members() ?? [];
    return Object.fromEntries(members.map(({ name, status }) => [name, status]));
  }
}

async function ipOf(host: string): Promise<string> {
  return (await resolver.addressesOf(host))[0]!;
}
