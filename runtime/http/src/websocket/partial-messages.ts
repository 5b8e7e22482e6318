/** Limits the memory for WebSocket messages that have arrived in part, which the library `ws` collects. */

import type { EventEmitter } from "node:events";

import type { SharedBudget } from "@quorate/net";

/** Timeout for the rest of a partly received message that is longer than `SHORT_BYTES`. */
const MESSAGE_MS = 60_000;
/**
 * If a partly received message has grown by this many bytes when its timeout expires, the client's link is merely slow,
 * and the timeout starts again. This applies only while half of the memory budget is free.
 */
const PROGRESS_BYTES = 256 << 10;
/** Header length of a client's ping or pong frame, including the mask. */
const CONTROL_HEAD_BYTES = 6;
/**
 * The timeout for a partly received message only applies above this many buffered bytes. Fewer bytes may just be parts
 * of control frames, such as pings.
 */
const SHORT_BYTES = 16 << 10;

/**
 * Closes a connection when its incomplete message exceeds its share of `budget` or takes too long.
 * @param connection - A `WebSocket` of `ws`.
 * @param socket - The socket from which the connection reads.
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
    // A paused connection gets more time, because the client cannot send while the server does not read.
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
  // The library's `data` listener runs before this one, so messages that end in this chunk have already been delivered.
  socket.on("data", ({ length }: Buffer) => {
    // If this chunk completed a message, count none of its bytes. That may overlook the start of the next message, but
    // by less than one chunk.
    const added = hasMessage ? 0 : Math.max(-held, length - control);
    hasMessage = false;
    control = 0;
    if (added === 0) return;
    if (!budget.take(added, held)) return connection.terminate();
    held += added;
    if (held > SHORT_BYTES && deadline === undefined) expireLater();
  });
}
