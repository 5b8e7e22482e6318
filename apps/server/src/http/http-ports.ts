/**
 * A node serves HTTP in three places: on its HTTP port, on the Unix socket in its data directory, and on its peer port.
 */

import fs from "node:fs";

import { type HostTls, mutualTls } from "@quorate/host";
import { HttpPort, upgradeRouter } from "@quorate/http";
import {
  type Address,
  HttpConnections,
  type Incoming,
  type PeerWarnings,
  type PortTls,
  RenewableTls,
  socketPath,
} from "@quorate/net";
import type { Operation, PreparedService } from "@quorate/service";

import { operatorSocket, sharesPeerPort } from "../listeners.ts";
import { HTTP } from "../ports.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import { memberRoutes, type NodeRoutes, routes, type RoutesOptions } from "./routes.ts";

export interface HttpPortsOptions extends NodeRoutes {
  readonly settings: CompleteSettings;
  /** The TLS configuration for client connections. */
  readonly tls: PortTls | undefined;
  readonly services: ReadonlyMap<string, PreparedService>;
  readonly warnings: PeerWarnings;
}

/**
 * Maximum number of connections to an HTTP port. A single client address may use half of them. The limit is high
 * because each session of the lock service needs a connection.
 */
const CONNECTIONS = 24_000;
/** Time limit for a request. It is long enough to upload a snapshot of several gigabytes. */
const REQUEST_MS = 600_000;

export class HttpPorts {
  private readonly options: HttpPortsOptions;
  private readonly ports: HttpPort[] = [];
  /** Mutual TLS with the members' certificates. Set if only members may use the HTTP port. */
  private readonly hostTls: RenewableTls | undefined;
  private memberConnections: HttpConnections | undefined;

  constructor(options: HttpPortsOptions) {
    this.options = options;
    const { hostTls } = options.settings;
    const isForMembers = hostTls !== undefined && !sharesPeerPort(options.settings);
    this.hostTls = isForMembers ? new RenewableTls(mutualTls(hostTls)) : undefined;
  }

  /** Opens the TCP ports. Resolves to their addresses by name. @throws ListenError */
  async listen(): Promise<Readonly<Record<string, Address>>> {
    const { settings, tls, operations } = this.options;
    const { host, portOf, listeners } = settings;
    // `listeners` is set when the node runs with another product's flags, such as etcd's. The services' ports then
    // check clients with their own certificates. A client could bypass those checks through the HTTP port, so the HTTP
    // port shows the services' data only to operators.
    const areViewsOpen = listeners === undefined;
    const port = this.create({ operations, areViewsOpen }, this.hostTls ?? tls);
    const bound: Record<string, Address> = {};
    for (const listener of listeners?.http ?? [{ host, port: portOf(HTTP) }]) {
      const address = await port.listen(listener);
      bound[HTTP.name] ??= address;
    }
    return bound;
  }

  /**
   * Opens the operators' Unix socket in the data directory. The node must already hold the directory's lock.
   * @throws ListenError
   */
  async listenForOperators(): Promise<Address> {
    const { settings, operations } = this.options;
    const port = this.create({ operations: () => operations().map(opened), areViewsOpen: true });
    const address = await port.listen(operatorSocket(settings.dataDir));
    // On Windows the socket is a named pipe, to which only its owner and administrators may write by default.
    if (process.platform !== "win32") fs.chmodSync(socketPath(address)!, 0o600);
    return address;
  }

  /**
   * Serves HTTP on a connection that arrived at the peer port. `first` holds the bytes that were already read from it.
   */
  acceptMember(incoming: Incoming, first: Buffer): void {
    const { options } = this;
    const { warnings } = options;
    this.memberConnections ??= new HttpConnections({ handler: memberRoutes(options), warnings });
    this.memberConnections.accept(incoming, first);
  }

  renewTls(certificates: HostTls): void {
    this.hostTls?.renew(mutualTls(certificates));
  }

  async close(): Promise<void> {
    this.memberConnections?.close();
    await Promise.all(this.ports.map((port) => port.close()));
  }

  private create(rights: Pick<RoutesOptions, "operations" | "areViewsOpen">, tls?: PortTls): HttpPort {
    const { services, outage, hostNames, warnings } = this.options;
    const views = () => [...services.values()].flatMap((each) => each.views ?? []);
    const serviceRoutes = () => [...services.values()].flatMap((each) => Array.from(each.routes ?? []));
    const upgrades = () => [...services.values()].flatMap((each) => Array.from(each.upgrades ?? []));
    const port = new HttpPort({
      requestMs: REQUEST_MS,
      handler: routes({ ...this.options, ...rights, serviceRoutes, views }),
      onUpgrade: upgradeRouter({ upgrades, outage, hostNames }),
      limits: { connections: CONNECTIONS },
      warnings,
      tls,
    });
    this.ports.push(port);
    return port;
  }
}

function opened(operation: Operation): Operation {
  return { ...operation, isOpen: true };
}
