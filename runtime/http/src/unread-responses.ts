/** Limits the memory for responses that clients have not read. */

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";

import { budgetBytes, SharedBudget } from "@quorate/net";

type Connection = Pick<Socket, "destroyed"> & { once(event: "close", listener: () => void): void };

/**
 * Each connection may always buffer this many response bytes, so that short responses still work when slow clients have
 * used up the shared budget.
 */
export const SHORT_BYTES: number = 64 << 10;
/** An HTTP client that reads nothing of a response for this long is disconnected. */
const STALLED_MS = 30_000;
const TOTAL_BYTES = budgetBytes(512 << 20);

/** Tracks the memory of responses that clients have not yet read, for each connection of one port. */
export class UnreadResponses {
  readonly budget: SharedBudget;
  private readonly held = new WeakMap<Connection, { bytes: number }>();

  constructor(totalBytes: number = TOTAL_BYTES) {
    this.budget = new SharedBudget(totalBytes);
  }

  /**
   * Counts a response against the budget until it is sent or its connection closes.
   * @returns A function to call when the response has been sent. Undefined if the response exceeds the connection's
   *   share, or if the connection has closed.
   */
  hold(connection: Connection, bytes: number): (() => void) | undefined {
    if (connection.destroyed) return undefined;
    const held = this.heldBy(connection);
    if (held.bytes + bytes > SHORT_BYTES && !this.budget.allows(bytes, held.bytes)) return undefined;
    this.budget.charge(bytes);
    held.bytes += bytes;
    return () => this.release(held, bytes);
  }

  /**
   * Counts an HTTP response against the budget, and closes its connection if the client stops reading. Returns false if
   * the budget has no room for the response.
   */
  admits(response: ServerResponse, bytes: number): boolean {
    if (bytes <= SHORT_BYTES) return true;
    const onSent = this.hold(response.req.socket, bytes);
    if (onSent !== undefined) response.once("finish", onSent).setTimeout(STALLED_MS);
    return onSent !== undefined;
  }

  private heldBy(connection: Connection): { bytes: number } {
    const known = this.held.get(connection);
    if (known !== undefined) return known;
    const held = { bytes: 0 };
    this.held.set(connection, held);
    connection.once("close", () => this.release(held, held.bytes));
    return held;
  }

  private release(held: { bytes: number }, bytes: number): void {
    // If the connection has closed, all of its bytes have been released already.
    const released = Math.min(bytes, held.bytes);
    held.bytes -= released;
    this.budget.give(released);
  }
}
