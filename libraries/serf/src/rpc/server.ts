/** The RPC port: clients of the agent, such as the `serf` command. */

import { type Address, PeerWarnings, Port } from "@quorate/net";

import { Connection } from "./connection.ts";
import { Session, type SessionOptions } from "./session.ts";

const CLIENTS = 256;
/** Time for clients to read the last replies when the port closes. */
const CLOSE_MS = 1000;

export class RpcServer {
  private readonly port: Port;

  constructor(options: SessionOptions) {
    const { logger } = options.agent;
    const warnings = new PeerWarnings((client, text, cause) => logger.warn({ client, cause }, text));
    this.port = new Port({
      onConnection: (incoming) => {
        const connection = new Connection(incoming, { warnings, onRequest: (request) => session.handle(request) });
        const session = new Session(connection, options);
      },
      // Do not limit connections per address any further, because all clients may be on this machine.
      limits: { connections: CLIENTS, connectionsPerAddress: CLIENTS },
      warnings,
    });
  }

  /**
   * Starts listening. Returns the bound address, which shows the chosen port if port 0 was given.
   * @throws ListenError
   */
  listen(at: Address): Promise<Address> {
    return this.port.listen(at);
  }

  get clients(): number {
    return this.port.connections;
  }

  close(): void {
    void this.port.close(CLOSE_MS);
  }
}
