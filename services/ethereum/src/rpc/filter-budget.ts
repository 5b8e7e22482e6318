/** Limits the memory that filters or subscriptions use, and the work that they add to each new block. */

import { SharedBudget } from "@quorate/net";

import { refused } from "./errors.ts";
import type { LogFilter } from "./log-filter.ts";

/** The budget for all filters together, counted in addresses and topics. Each takes about 100 bytes. */
const TOTAL = 1_000_000;
/** The fixed cost of one filter, in addition to its addresses and topics. */
const FILTER = 50;

export class FilterBudget {
  private readonly budget = new SharedBudget(TOTAL);
  /** How much of the budget each client holds, by IP address. */
  private readonly held = new Map<string, number>();

  /**
   * Reserves budget for a new filter.
   * @returns A function that releases the reservation. Call it exactly once.
   * @throws RpcError if the client would then hold more than remains for everyone else.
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
