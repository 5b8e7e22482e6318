/** The WebSocket connections of a service: checks the origin of pages, and limits the memory that clients can hold. */

import type { IncomingMessage } from "node:http";

import { budgetBytes, SharedBudget } from "@quorate/net";
import { WebSocketServer } from "ws";

import { type AllowedPages, pageRefusal } from "../allowed-pages.ts";
import { type AcceptUpgrade, refuseUpgrade } from "../upgrades.ts";
import { type Buffers, ClientSocket } from "./client-socket.ts";

export interface WebSocketPortOptions {
  readonly pages: AllowedPages;
  /** Accepts other pages and closes with this code, since browsers show scripts no other refusal. Default: status 403. */
  readonly forbiddenCode?: number;
  /** A longer message ends its connection. */
  readonly messageBytes: number;
  /** Memory for the messages of all clients that have arrived in part. Default: 256 MiB. */
  readonly partialBytes?: number | undefined;
  /** Memory for the unsent messages of all clients. Default: 1 GiB. */
  readonly unsent?: SharedBudget;
  /** Unsent bytes beyond which one client reads too slowly. Default: 16 MiB. */
  readonly backlogBytes?: number;
  readonly onConnection: (client: ClientSocket, request: IncomingMessage) => void;
}

/** Finds connections to machines that have failed. */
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

  /** For `onUpgrade` of an HTTP port, or for an `upgradeRouter`. */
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
