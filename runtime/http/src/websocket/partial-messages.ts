/** Limits the memory for WebSocket messages that have arrived in part, which the library `ws` collects. */

import type { EventEmitter } from "node:events";

import type { SharedBudget } from "@quorate/net";

/** Time for the rest of a message that holds memory. */
const MESSAGE_MS = 60_000;
/** A message that has grown by this much gets that time again, while half of the budget is free: its link is only slow. */
const PROGRESS_BYTES = 256 << 10;
/** Of a ping or pong from a client, with its mask. */
const CONTROL_HEAD_BYTES = 6;
/** Up to this length there is no deadline: these may be parts of control frames. */
const SHORT_BYTES = 16 << 10;

/**
 * Ends a connection when its incomplete message exceeds its share of `budget`, or its time.
 * @param connection - A `WebSocket` of `ws`.
 * @param socket - The socket that it reads.
 */
export function limitPartialMessages(
  connection: EventEmitter & { readonly isPaused: boolean; terminate(): void },
  socket: EventEmitter,
  budget: SharedBudget,
): void {
  /** Bytes since the last complete message. */
  let held = 0;
  let hasMessage = false;
  /** Bytes of pings and pongs that have ended in the current chunk. */
  let control = 0;
  let deadline: NodeJS.Timeout | undefined;
  const expireLater = (): void => {
    deadline = setTimeout(expire, MESSAGE_MS, held).unref();
  };
  const expire = (heldBefore: number): void => {
    const mayGoOn = held - heldBefore >= PROGRESS_BYTES && 2 * budget.used <= budget.total;
    // The client cannot send while the server does not read.
    if (connection.isPaused || mayGoOn) expireLater();
    else connection.terminate();
  };
  const release = (): void => {
    clearTimeout(deadline);
    deadline = undefined;
    budget.give(held);
    held = 0;
    hasMessage = true;
  };
  connection.on("message", release);
  connection.once("close", release);
  for (const type of ["ping", "pong"]) {
    connection.on(type, ({ length }: Buffer) => (control += CONTROL_HEAD_BYTES + length));
  }
  // The listener of the library is called first: messages that end in these bytes have been delivered.
  socket.on("data", ({ length }: Buffer) => {
    // What follows a complete message is short.
    const added = hasMessage ? 0 : Math.max(-held, length - control);
    hasMessage = false;
    control = 0;
    if (added === 0) return;
    if (!budget.take(added, held)) return connection.terminate();
    held += added;
    if (held > SHORT_BYTES && deadline === undefined) expireLater();
  });
}
