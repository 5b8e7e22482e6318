/** The stream of changes that `watch` returns. */

import { CALL_OPTIONS, type CallOptions, type CloseOptions, type Limit } from "@quorate/calls";
import { checkWholeNumber, type OptionNames } from "@quorate/kernel";

import { closable } from "./closable.ts";
import type { Keys } from "./keys.ts";
import type { Backend, Batch, Change } from "./backend.ts";
import { visible } from "./own-keys.ts";
import { anyOf } from "./signals.ts";

export interface WatchOptions extends CallOptions {
  /**
   * Reports the changes after this revision, for example after an entry's `revision`. By default the watch starts from
   * the time of the call.
   */
  readonly after?: number | undefined;
  /** Aborting this signal ends the stream. If the watch has not begun yet, the call rejects as `cancelled`. */
  readonly signal?: AbortSignal | undefined;
  /** The longest wait until the watch has begun, in milliseconds. It does not limit the stream. */
  readonly timeoutMs?: number | undefined;
}

/** A stream of changes, which you read with `for await`. Leaving that loop closes it. */
export interface Watch extends AsyncIterableIterator<Change> {
  /**
   * Ends the watch, and with it a loop that is waiting for the next change.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await changes.close();
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export const WATCH_OPTIONS: OptionNames<WatchOptions> = { after: true, ...CALL_OPTIONS };

/** @param limit - Limits the wait until the watch has begun. It must also be reached when `closing` aborts. */
export async function watch(
  backend: Backend,
  keys: Keys,
  options: WatchOptions,
  closing: AbortSignal,
  limit: Limit,
): Promise<Watch> {
  checkWholeNumber("after", options.after, 0);
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const { signal } = anyOf(closing, options.signal, limit.signal, ending.signal);
  try {
    const batches = backend.watch(keys, { after: options.after, signal, limit });
    const first = await batches.next();
    const changes = changesOf(keys, first.value?.changes ?? [], batches, signal, end);
    const stream: Watch = {
      next: () => changes.next(),
      return() {
        // Abort first, because a generator that is waiting for a change would not return until one arrives.
        end();
        return changes.return();
      },
      [Symbol.asyncIterator]: () => stream,
      ...closable(end),
    };
    return stream;
  } catch (error) {
    end();
    throw error;
  }
}

async function* changesOf(
  keys: Keys,
  first: readonly Change[],
  batches: AsyncGenerator<Batch, void, undefined>,
  signal: AbortSignal,
  onEnd: () => void,
): AsyncGenerator<Change, void, undefined> {
  try {
    for (let changes: readonly Change[] | undefined = first; changes; changes = (await batches.next()).value?.changes) {
      for (const change of visible(keys, changes)) {
        if (signal.aborted) return;
        yield change;
      }
    }
  } finally {
    onEnd();
    await batches.return();
  }
}
