/** The WebSocket connections of a service: checks the origin of pages, and limits the memory that clients can hold. */

import type { IncomingMessage } from "node:http";

import { budgetBytes, SharedBudget } from "@quorate/net";
import { WebSocketServer } from "ws";

import { type AllowedPages, pageRefusal } from "../allowed-pages.ts";
import { type AcceptUpgrade, refuseUpgrade } from "../upgrades.ts";
import { type Buffers, ClientSocket } from "./client-socket.ts";

export interface WebSocketPortOptions {
  readonly pages: AllowedPages;
  /**
   * If set, a connection from a forbidden page is accepted and then closed with this code, because browsers show
   * scripts no other kind of refusal. By default, the upgrade is refused with status 403.
   */
  readonly forbiddenCode?: number;
  /** Maximum length of a client's message. A longer message closes its connection. */
  readonly messageBytes: number;
  /** Memory for the messages of all clients that have arrived in part. Default: 256 MiB. */
  readonly partialBytes?: number | undefined;
  /** Memory for the unsent messages of all clients. Default: 1 GiB. */
  readonly unsent?: SharedBudget;
  /** A client with more unsent bytes than this is disconnected as too slow. Default: 16 MiB. */
  readonly backlogBytes?: number;
  readonly onConnection: (client: ClientSocket, request: IncomingMessage) => void;
}

/** Idle time after which TCP keepalive probes begin. They detect connections to machines that have failed. */
const PROBE_MS = 30_000;

export class WebSocketPort {
  private readonly options: WebSocketPortOptions;
  private readonly server: WebSocketServer;
  private readonly buffers: Buffers;

  constructor(options: WebSocketPortOptions) {
    this.options = options;
    this.server = new WebSocketServer({ noServer: true, maxPayload: options.messageBytes });
    this.buffers = {
      partial: new SharedBudget(options.partialBytes ?? budgetBytes(256 << 20)),
      unsent: options.unsent ?? new SharedBudget(budgetBytes(2 ** 30)),
      backlogBytes: options.backlogBytes ?? 16 << 20,
    };
  }

  /** Accepts a WebSocket upgrade. Pass it as an HTTP port's `onUpgrade`, or to an `upgradeRouter`. */
  readonly accept: AcceptUpgrade = (request, socket, head) => {
    const { pages, forbiddenCode, onConnection } = this.options;
    const refusal = pageRefusal(request, pages);
    if (refusal !== undefined && forbiddenCode === undefined) {
      return refuseUpgrade(socket, "403 Forbidden", refusal);
    }
    this.server.handleUpgrade(request, socket, head, (connection) => {
      const client = new ClientSocket(connection, socket, this.buffers);
      if (refusal !== undefined) return client.close(forbiddenCode!, refusal);
      socket.setKeepAlive(true, PROBE_MS);
      onConnection(client, request);
    });
  };

  /** Number of open connections. */
  get connections(): number {
    return this.server.clients.size;
  }

  /** Ends all connections at once. */
  terminate(): void {
    for (const connection of this.server.clients) connection.terminate();
  }
}
