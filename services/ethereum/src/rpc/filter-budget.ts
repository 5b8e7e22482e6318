/** Limits the memory of filters or subscriptions, and the work that they add to each block. */

import { SharedBudget } from "@quorate/net";

import { refused } from "./errors.ts";
import type { LogFilter } from "./log-filter.ts";

/** In addresses and topics, which take about 100 bytes each. */
const TOTAL = 1_000_000;
/** The cost of a filter besides its addresses and topics. */
const FILTER = 50;

export class FilterBudget {
  private readonly budget = new SharedBudget(TOTAL);
  /** By the address of the client. */
  private readonly held = new Map<string, number>();

  /**
   * @returns A function that releases the filter's part. It must be called once.
   * @throws RpcError if the client would have more than is left for others.
   */
  take(client: string, filter?: LogFilter): () => void {
    const sets = filter === undefined ? [] : [filter.addresses, ...filter.topics];
    const cost = sets.reduce((sum, { size }) => sum + size, FILTER);
    const before = this.held.get(client) ?? 0;
    if (!this.budget.take(cost, before)) {
      throw refused("too many filters: remove those that are not used");
    }
    this.held.set(client, before + cost);
    return () => {
      this.budget.give(cost);
      const left = this.held.get(client)! - cost;
      if (left === 0) this.held.delete(client);
      else this.held.set(client, left);
    };
  }
}
