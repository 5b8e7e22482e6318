/**
 * A label is an SQL comment in front of a statement. It lets other sessions of the database see how old a waiting
 * transaction is, which decides who rolls back in a deadlock. A later form must begin differently, as with `quorate2`.
 * This version then takes such statements for the application's own.
 */

import { randomInt } from "node:crypto";

/** Matches a label at the start of a statement, and captures its timestamp. */
export const LABEL: RegExp = /^\/\* quorate (\w+) \d+ \*\//;

/**
 * Returns a timestamp as a string that sorts lower for older transactions. A wrong clock only changes which transaction
 * is retried.
 */
export function newTimestamp(): string {
  return Date.now().toString(36).padStart(9, "0") + randomInt(36 ** 4).toString(36);
}

export function labelOf(timestamp: string, attempt: number): string {
  return `/* quorate ${timestamp} ${attempt} */ `;
}
