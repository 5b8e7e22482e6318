/** The ports that a `zoo.cfg` names, and its files, which both follow a dynamic configuration. */

import { HttpPort, type Route, router } from "@quorate/http";
import { type Address, ListenError } from "@quorate/net";
import type { ServiceHost } from "@quorate/service";

import { type ConfiguredServer, serversIn } from "../ensemble/configured-servers.ts";
import { adminRoutes } from "../gateway/admin-routes.ts";
import { metricsRoutes } from "../gateway/metrics.ts";
import type { ZooKeeperServer } from "../gateway/server.ts";
import { writeDynamicConfig } from "./dynamic-config.ts";
import type { ZooConfig } from "./zoo-config.ts";

/** Time to upload a snapshot of some gigabytes. */
const REQUEST_MS = 600_000;

export class ConfiguredPorts {
  private readonly config: ZooConfig;
  private readonly host: ServiceHost;
  private readonly server: ZooKeeperServer;
  private readonly http: HttpPort[] = [];
  /** The last write of the files, or the last change of the port for clients. */
  private changing: Promise<void> = Promise.resolve();
  /** The port for clients that was opened last; undefined if the server requires TLS. */
  private clientPort: number | undefined;

  constructor(config: ZooConfig, host: ServiceHost, server: ZooKeeperServer) {
    this.config = config;
    this.host = host;
    this.server = server;
    this.clientPort = config.client?.port;
  }

  /** Resolves to the addresses for clients, by the name of the port. @throws ListenError */
  async listen(): Promise<Record<string, Address>> {
    const { server, host } = this;
    const { client, secure, admin, adminRoot, metrics } = this.config;
    const bound = {
      ...(client && { zookeeper: await server.listen(client) }),
      ...(secure && { "zookeeper-tls": await server.listen(secure.address, secure.tls) }),
    };
    if (admin !== undefined)
      await this.serveHttp("AdminServer", admin, adminRoutes(server, adminRoot));
    if (metrics !== undefined)
      await this.serveHttp("metrics", metrics, metricsRoutes(host.node.metrics.registry));
    return bound;
  }

  /** `/zookeeper/config` has new data. The port in `zoo.cfg` stays open until the restart. */
  follow(configuration: string): void {
    const { allowsReconfiguration, file, id, client } = this.config;
    const servers = serversIn(configuration);
    if (!allowsReconfiguration) return this.compare(servers);
    // The directory may be read-only. The log has the members, too.
    this.change(`write the dynamic configuration of ${file}`, () =>
      writeDynamicConfig(file, id, configuration),
    );
    const wanted = servers.find((server) => server.id === id)?.client;
    if (wanted === undefined || client === undefined || wanted.port === this.clientPort) return;
    this.clientPort = wanted.port;
    this.change("open the new port for clients", () =>
      this.server.listenAlso(wanted.port === client.port ? undefined : wanted),
    );
  }

  async close(): Promise<void> {
    await this.changing;
    await Promise.all(this.http.map((port) => port.close()));
  }

  /** As in ZooKeeper, the server runs without its AdminServer or metrics if the port is in use. */
  private async serveHttp(
    name: string,
    address: Address,
    routes: ReadonlyMap<string, Route>,
  ): Promise<void> {
    const handler = router({ routes: () => routes });
    const port = new HttpPort({
      handler,
      requestMs: REQUEST_MS,
      warnings: this.host.node.warnings,
    });
    try {
      await port.listen(address);
      this.http.push(port);
    } catch (error) {
      if (!(error instanceof ListenError)) throw error;
      this.host.logger.warn(`no ${name}: ${error.message}`);
    }
  }

  private compare(members: readonly ConfiguredServer[]): void {
    const { file, servers } = this.config;
    const [listed, actual] = [servers, members].map((all) =>
      all
        .map(({ id }) => id)
        .toSorted((a, b) => a - b)
        .join(", "),
    );
    if (listed === actual) return;
    this.host.logger.warn(
      `${file} lists the servers ${listed}, but the members are ${actual}: change them with quorate members add or remove`,
    );
  }

  private change(what: string, work: () => Promise<void> | void): void {
    this.changing = this.changing
      .then(work)
      .catch((error: unknown) => this.host.logger.warn({ err: error }, `cannot ${what}`));
  }
}
