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
    const warnings = new PeerWarnings((client, text, cause) =>
      logger.warn({ client, cause }, text),
    );
    this.port = new Port({
      onConnection: (incoming) => {
        const connection = new Connection(incoming, {
          warnings,
          onRequest: (request) => session.handle(request),
        });
        const session = new Session(connection, incoming.socket, options);
      },
      // All clients may be on this machine.
      limits: { connections: CLIENTS, connectionsPerAddress: CLIENTS },
      warnings,
    });
  }

  /** Returns the address with the port that was chosen for port 0. @throws ListenError */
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
