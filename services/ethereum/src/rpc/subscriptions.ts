/** The subscriptions of one WebSocket connection. */

import { randomBytes } from "node:crypto";

import { hashOf } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { invalidParams, refused } from "./errors.ts";
import { changedLogs } from "./filters.ts";
import { formatHeader, formatTransaction } from "./format.ts";
import { readLogFilter } from "./log-filter.ts";
import type { Methods } from "./method.ts";
import { fields } from "./parameters.ts";

const SUBSCRIPTIONS = 1000;

export class Subscriptions {
  private readonly client: ExecutionClient;
  private readonly send: (text: string) => void;
  private readonly open = new Map<string, () => void>();
  private isClosed = false;

  constructor(client: ExecutionClient, send: (text: string) => void) {
    this.client = client;
    this.send = send;
  }

  /** The methods for one request. @param answered - Resolves when its response was sent, which for a batch may take long. */
  methods(answered: Promise<void>): Methods {
    return {
      eth_subscribe: ([type, options]) => this.subscribe(type, options, answered),
      eth_unsubscribe: ([id]) => this.unsubscribe(id),
    };
  }

  close(): void {
    this.isClosed = true;
    for (const release of this.open.values()) release();
    this.open.clear();
  }

  private subscribe(type: unknown, options: unknown, answered: Promise<void>): string {
    // A call that was under way when the connection ended: nothing would remove the subscription.
    if (this.isClosed) throw refused("the connection is closed");
    if (this.open.size >= SUBSCRIPTIONS) throw refused("too many subscriptions");
    const id = `0x${randomBytes(16).toString("hex")}`;
    const send = (result: unknown): void => {
      if (!this.open.has(id)) return;
      const params = { subscription: id, result };
      this.send(JSON.stringify({ jsonrpc: "2.0", method: "eth_subscription", params }));
    };
    // The client must have the id before the first notification.
    const notify = (result: unknown): void => void answered.then(() => setImmediate(send, result));
    this.open.set(id, this.listen(type, options, notify));
    return id;
  }

  private listen(type: unknown, options: unknown, notify: (result: unknown) => void): () => void {
    const { chain, pool } = this.client;
    switch (type) {
      case "newHeads":
        return chain.onHead(({ added }) => {
          for (const block of added) notify(formatHeader(block));
        });
      case "logs": {
        const filter = readLogFilter(options === undefined ? {} : fields(options, "filter"));
        return chain.onHead((change) => {
          for (const log of changedLogs(change, filter)) notify(log);
        });
      }
      case "newPendingTransactions":
        return pool.onAdded((tx) => notify(options === true ? formatTransaction(tx) : hashOf(tx)));
      default:
        throw invalidParams(`no "${String(type)}" subscription in eth namespace`);
    }
  }

  private unsubscribe(id: unknown): boolean {
    const release = typeof id === "string" ? this.open.get(id) : undefined;
    if (release === undefined) throw refused("subscription not found");
    release();
    // `release` was found by this id.
    return this.open.delete(id as string);
  }
}
