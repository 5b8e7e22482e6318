/** Limits the memory for responses that clients have not read. */

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";

import { budgetBytes, SharedBudget } from "@quorate/net";

type Connection = Pick<Socket, "destroyed"> & { once(event: "close", listener: () => void): void };

/** A connection may always have this much, so that short responses do not depend on other clients. */
export const SHORT_BYTES: number = 64 << 10;
/** Time for which a client of HTTP may read nothing of a response. */
const STALLED_MS = 30_000;
const TOTAL_BYTES = budgetBytes(512 << 20);

/** The responses of one port. */
export class UnreadResponses {
  readonly budget: SharedBudget;
  private readonly held = new WeakMap<Connection, { bytes: number }>();

  constructor(totalBytes: number = TOTAL_BYTES) {
    this.budget = new SharedBudget(totalBytes);
  }

  /**
   * Counts a response until it is sent or its connection ends.
   * @returns A function to call when it is sent; undefined if it exceeds the share of the connection, or that has ended.
   */
  hold(connection: Connection, bytes: number): (() => void) | undefined {
    if (connection.destroyed) return undefined;
    const held = this.heldBy(connection);
    if (held.bytes + bytes > SHORT_BYTES && !this.budget.allows(bytes, held.bytes))
      return undefined;
    this.budget.charge(bytes);
    held.bytes += bytes;
    return () => this.release(held, bytes);
  }

  /** Counts a response of HTTP, and ends its connection if the client stops reading. False if there is no room for it. */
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
    // The end of the connection may have released all.
    const released = Math.min(bytes, held.bytes);
    held.bytes -= released;
    this.budget.give(released);
  }
}
