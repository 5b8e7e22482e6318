/** The `close` method of the objects that a client returns, such as leases and live maps. */

import { atMost, type CloseOptions, closeTimeout } from "@quorate/calls";

export interface Closable {
  readonly close: (options?: CloseOptions) => Promise<void>;
  readonly [Symbol.asyncDispose]: () => Promise<void>;
}

/** @param release - Frees the object. It is called once, limits its own duration, and never rejects. */
export function closable(release: () => unknown): Closable {
  let closing: Promise<unknown> | undefined;
  const close = async (options: CloseOptions = {}): Promise<void> => {
    const timeoutMs = closeTimeout(options, Infinity);
    await (closing ??= atMost(timeoutMs, Promise.resolve(release())));
  };
  return { close, [Symbol.asyncDispose]: () => close() };
}
