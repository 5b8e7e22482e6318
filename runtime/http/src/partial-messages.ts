/** Limits the memory for WebSocket messages that have arrived in part, which the library `ws` collects. */

import type { EventEmitter } from "node:events";

import type { SharedBudget } from "@quorate/net";

/**
 * Ends a connection when its incomplete message exceeds its share of `budget`.
 * @param connection - A `WebSocket` of `ws`.
 * @param socket - The socket that it reads.
 */
export function limitPartialMessages(
  connection: EventEmitter & { terminate(): void },
  socket: EventEmitter,
  budget: SharedBudget,
): void {
  /** Bytes since the last complete message. */
  let held = 0;
  let hasMessage = false;
  const release = (): void => {
    budget.give(held);
    held = 0;
    hasMessage = true;
  };
  connection.on("message", release);
  connection.once("close", release);
  // The listener of the library is called first: messages that end in these bytes have been delivered.
  socket.on("data", ({ length }: Buffer) => {
    // What follows a complete message is short.
    if (hasMessage) hasMessage = false;
    else if (budget.take(length, held)) held += length;
    else connection.terminate();
  });
}
