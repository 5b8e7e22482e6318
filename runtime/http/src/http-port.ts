/** An HTTP or HTTPS port. */

import {
  type Address,
  HttpConnections,
  type HttpOptions,
  type Listener,
  Port,
  type PortLimits,
  type PortTls,
} from "@quorate/net";

export interface HttpPortOptions extends HttpOptions {
  readonly tls?: PortTls | undefined;
  readonly limits?: Partial<PortLimits> | undefined;
}

/**
 * @example
 * const answer: Route = { method: "GET", answer: () => json(200, { greeting: "hello" }) };
 * const port = new HttpPort({ handler: router({ routes: () => new Map([["/", answer]]) }) });
 * await port.listen({ host: "127.0.0.1", port: 8080 });
 */
export class HttpPort {
  private readonly port: Port;
  private readonly connections: HttpConnections;

  constructor({ tls, limits, ...options }: HttpPortOptions) {
    const { warnings } = options;
    this.connections = new HttpConnections(options);
    this.port = new Port({ onConnection: (incoming) => this.connections.accept(incoming), tls, limits, warnings });
  }

  /**
   * Listens at an address. May be called for several addresses.
   * @throws ListenError if the port cannot listen at the address.
   */
  listen(address: Listener): Promise<Address> {
    return this.port.listen(address);
  }

  /** Stops listening. Running requests may end within `graceMs`, then connections are cut. */
  async close(graceMs: number = 0): Promise<void> {
    await this.port.close(graceMs);
    this.connections.close();
  }
}
