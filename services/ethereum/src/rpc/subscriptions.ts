/** The subscriptions of one WebSocket connection. */

import { randomBytes } from "node:crypto";

import { unreachable } from "@quorate/kernel";

import { hashOf } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { invalidParams, refused } from "./errors.ts";
import { FilterBudget } from "./filter-budget.ts";
import { changedLogs } from "./filters.ts";
import { formatHeader, formatTransaction } from "./format.ts";
import { type LogRange, readLiveRange } from "./log-filter.ts";
import type { Methods } from "./method.ts";

type Kind =
  | { readonly type: "newHeads" }
  | ({ readonly type: "logs" } & LogRange)
  | { readonly type: "newPendingTransactions"; readonly isFull: boolean };

const SUBSCRIPTIONS = 1000;

export class Subscriptions {
  private readonly client: ExecutionClient;
  private readonly send: (text: string) => void;
  private readonly budget: FilterBudget;
  private readonly open = new Map<string, () => void>();
  private isClosed = false;

  /** @param budget - The budget for subscriptions, which all connections share. */
  constructor(client: ExecutionClient, send: (text: string) => void, budget: FilterBudget = new FilterBudget()) {
    this.budget = budget;
    this.client = client;
    this.send = send;
  }

  /**
   * Returns the subscription methods for one request.
   * @param answered - Resolves once that request's response has been sent, which can take long for a batch.
   */
  methods(answered: Promise<void>): Methods {
    return {
      eth_subscribe: ([type, options], address = "") => this.subscribe(readKind(type, options), address, answered),
      eth_unsubscribe: ([id]) => this.unsubscribe(id),
    };
  }

  close(): void {
    this.isClosed = true;
    for (const release of this.open.values()) release();
    this.open.clear();
  }

  private subscribe(kind: Kind, address: string, answered: Promise<void>): string {
    // This call may have been in progress when the connection closed. Refuse it, because nothing would ever remove the
    // subscription.
    if (this.isClosed) throw refused("the connection is closed");
    if (this.open.size >= SUBSCRIPTIONS) throw refused("too many subscriptions");
    const release = this.budget.take(address, kind.type === "logs" ? kind.filter : undefined);
    const id = `0x${randomBytes(16).toString("hex")}`;
    const send = (result: unknown): void => {
      if (!this.open.has(id)) return;
      const params = { subscription: id, result };
      this.send(JSON.stringify({ jsonrpc: "2.0", method: "eth_subscription", params }));
    };
    // Hold notifications back until the response is sent, because the client needs the subscription's id first.
    const notify = (result: unknown): void => void answered.then(() => setImmediate(send, result));
    const stop = this.listen(kind, notify);
    this.open.set(id, () => {
      stop();
      release();
    });
    return id;
  }

  private listen(kind: Kind, notify: (result: unknown) => void): () => void {
    const { chain, pool } = this.client;
    switch (kind.type) {
      case "newHeads":
        return chain.onHead(({ added }) => {
          for (const block of added) notify(formatHeader(block));
        });
      case "logs":
        return chain.onHead((change) => {
          for (const log of changedLogs(change, kind)) notify(log);
        });
      case "newPendingTransactions":
        return pool.onAdded((tx) => notify(kind.isFull ? formatTransaction(tx) : hashOf(tx)));
      default:
        return unreachable(kind);
    }
  }

  private unsubscribe(id: unknown): boolean {
    const release = typeof id === "string" ? this.open.get(id) : undefined;
    if (release === undefined) throw refused("subscription not found");
    release();
    // The cast is safe because `release` was only looked up for a string id.
    return this.open.delete(id as string);
  }
}

function readKind(type: unknown, options: unknown): Kind {
  switch (type) {
    case "newHeads":
      return { type };
    case "logs":
      return { type, ...readLiveRange(options ?? {}) };
    case "newPendingTransactions":
      return { type, isFull: options === true };
    default:
      throw invalidParams(`no "${String(type)}" subscription in eth namespace`);
  }
}
