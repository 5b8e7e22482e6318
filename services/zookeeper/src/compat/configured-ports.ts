/** The ports that a `zoo.cfg` names, and its files, which both follow a dynamic configuration. */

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

/** Time to upload a snapshot of some gigabytes. */
const REQUEST_MS = 600_000;

export class ConfiguredPorts {
  private readonly config: ZooConfig;
  private readonly host: ServiceHost;
  private readonly server: ZooKeeperServer;
  /** For clients. */
  private readonly tls: PortTls | undefined;
  private readonly http: HttpPort[] = [];
  /** The last write of the files, or the last change of the port for clients. */
  private changing: Promise<void> = Promise.resolve();
  /** The port for clients that was opened last; undefined if the server requires TLS. */
  private clientPort: number | undefined;

  constructor(
    config: ZooConfig,
    host: ServiceHost,
    server: ZooKeeperServer,
    tls: PortTls | undefined,
  ) {
    this.tls = tls;
    this.config = config;
    this.host = host;
    this.server = server;
    this.clientPort = config.client?.port;
  }

  /** Resolves to the addresses for clients, by the name of the port. @throws ListenError */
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
    if (metrics !== undefined)
      await this.serveHttp("metrics", metrics, metricsRoutes(host.node.metrics.registry));
    return bound;
  }

  /** `/zookeeper/config` has new data. */
  follow(configuration: string): void {
    const { flags, file, id, client } = this.config;
    if (flags.zookeeperReconfig !== true) return;
    // The directory may be read-only. The log has the members, too.
    this.change(`write the dynamic configuration of ${file}`, () =>
      writeDynamicConfig(file, id, configuration),
    );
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

  /** As in ZooKeeper, the server runs without its AdminServer or metrics if the port is in use. */
  private async serveHttp(
    name: string,
    listener: Listener,
    routes: ReadonlyMap<string, Route>,
    tls?: PortTls,
  ): Promise<void> {
    const handler = router({ routes: () => routes });
    const port = new HttpPort({
      handler,
      tls,
      requestMs: REQUEST_MS,
      warnings: this.host.node.warnings,
    });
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

/** These commands answer as disabled, also under their short names. */
function without(
  commands: readonly string[],
  routes: ReadonlyMap<string, Route>,
): ReadonlyMap<string, Route> {
  const entries = Array.from(routes, ([path, route]): [string, Route] => {
    const command = commands.find((name) =>
      [name, name.slice(0, 4)].some((each) => path.endsWith(`/${each}`)),
    );
    if (command === undefined) return [path, route];
    return [
      path,
      {
        ...route,
        answer: () => json(503, { command, error: `admin.${command}.enabled is false` }),
      },
    ];
  });
  return new Map(entries);
}
