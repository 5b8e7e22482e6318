/**
 * Opens the ports that a `zoo.cfg` names. After a `reconfig`, it moves the client port and rewrites the configuration
 * files.
 */

import { HttpPort, json, type Route, router } from "@quorate/http";
import { type Address, ListenError, type Listener, type PortTls } from "@quorate/net";
import type { ServiceHost } from "@quorate/service";

import { serversIn } from "../ensemble/configured-servers.ts";
import { adminRoutes } from "../gateway/admin-routes.ts";
import { metricsRoutes } from "../gateway/metrics.ts";
import type { ZooKeeperServer } from "../gateway/server.ts";
import { writeDynamicConfig } from "./dynamic-config.ts";
import { toBind } from "./port-settings.ts";
import type { ZooConfig } from "./zoo-config.ts";

/** Timeout of an HTTP request, long enough to upload a snapshot of several gigabytes. */
const REQUEST_MS = 600_000;

export class ConfiguredPorts {
  private readonly config: ZooConfig;
  private readonly host: ServiceHost;
  private readonly server: ZooKeeperServer;
  /** TLS settings of the client ports. */
  private readonly tls: PortTls | undefined;
  private readonly http: HttpPort[] = [];
  /** Resolves when the last queued change is done: a write of the files, or a move of the client port. */
  private changing: Promise<void> = Promise.resolve();
  /** The client port that was opened last, or undefined if the server accepts only TLS. */
  private clientPort: number | undefined;

  constructor(config: ZooConfig, host: ServiceHost, server: ZooKeeperServer, tls: PortTls | undefined) {
    this.tls = tls;
    this.config = config;
    this.host = host;
    this.server = server;
    this.clientPort = config.client?.port;
  }

  /**
   * Opens all ports, and resolves to the addresses for clients by port name.
   * @throws ListenError
   */
  async listen(): Promise<Record<string, Address>> {
    const { server, host, config, tls } = this;
    const { client, secure, admin, metrics } = config;
    const bound = {
      ...(client && { zookeeper: await server.listen(toBind(client, config), tls) }),
      ...(secure && { "zookeeper-tls": await server.listen(toBind(secure, config), tls) }),
    };
    if (admin !== undefined) {
      const routes = without(admin.disabled, adminRoutes(server, admin.root));
      await this.serveHttp("AdminServer", admin.listener, routes, admin.tls);
    }
    if (metrics !== undefined) await this.serveHttp("metrics", metrics, metricsRoutes(host.node.metrics.registry));
    return bound;
  }

  /**
   * Called when `/zookeeper/config` has new data. Rewrites the configuration files, and moves the client port if it has
   * changed.
   */
  follow(configuration: string): void {
    const { flags, file, id, client } = this.config;
    if (flags.zookeeperReconfig !== true) return;
    // A failure to write only causes a warning. The directory may be read-only, and the list of members is also in the
    // replicated log.
    this.change(`write the dynamic configuration of ${file}`, () => writeDynamicConfig(file, id, configuration));
    const wanted = serversIn(configuration).find((server) => server.id === id)?.client;
    if (wanted === undefined || client === undefined || wanted.port === this.clientPort) return;
    this.clientPort = wanted.port;
    const listener = toBind({ ...client, ...wanted }, this.config);
    this.change("open the new port for clients", () => this.server.move(listener));
  }

  async close(): Promise<void> {
    await this.changing;
    await Promise.all(this.http.map((port) => port.close()));
  }

  /** Opens the AdminServer or the metrics port. As in ZooKeeper, the server runs without it if the port is in use. */
  private async serveHttp(
    name: string,
    listener: Listener,
    routes: ReadonlyMap<string, Route>,
    tls?: PortTls,
  ): Promise<void> {
    const handler = router({ routes: () => routes });
    const port = new HttpPort({ handler, tls, requestMs: REQUEST_MS, warnings: this.host.node.warnings });
    try {
      await port.listen(toBind(listener, this.config));
      this.http.push(port);
    } catch (error) {
      if (!(error instanceof ListenError)) throw error;
      this.host.logger.warn(`no ${name}: ${error.message}`);
    }
  }

  private change(what: string, work: () => Promise<void> | void): void {
    this.changing = this.changing
      .then(work)
      .catch((error: unknown) => this.host.logger.warn({ err: error }, `cannot ${what}`));
  }
}

/**
 * Replaces the routes of `commands`, including their short names, with ones that answer that the command is disabled.
 */
function without(commands: readonly string[], routes: ReadonlyMap<string, Route>): ReadonlyMap<string, Route> {
  const entries = Array.from(routes, ([path, route]): [string, Route] => {
    const command = commands.find((name) => [name, name.slice(0, 4)].some((each) => path.endsWith(`/${each}`)));
    if (command === undefined) return [path, route];
    return [path, { ...route, answer: () => json(503, { command, error: `admin.${command}.enabled is false` }) }];
  });
  return new Map(entries);
}
