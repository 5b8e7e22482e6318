/** Comments before statements, by which other sessions of a database see the age of the transaction that waits there. */

import { randomInt } from "node:crypto";

/** A label at the start of a statement. Its group is the timestamp. */
export const LABEL: RegExp = /^\/\* quorate (\w+) \d+ \*\//;

/** A text that is smaller for older transactions. A wrong clock only changes which transaction is repeated. */
export function newTimestamp(): string {
  return Date.now().toString(36).padStart(9, "0") + randomInt(36 ** 4).toString(36);
}

export function labelOf(timestamp: string, attempt: number): string {
  return `/* quorate ${timestamp} ${attempt} */ `;
}
