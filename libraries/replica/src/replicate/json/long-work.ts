/**
 * Notices when synchronous work on a state takes long. Such work blocks the event loop, and with it the heartbeats of
 * every machine in this thread. So the other instances have to be told while it is still running.
 */

/** Work counts as long after this time, which is well below the election timeout. */
const LONG_MS = 50;
/** Reading the clock costs more than a step does. */
const STEPS_PER_CHECK = 64;
/** Parsing cannot be interrupted, so a JSON text of this length counts as long work from its start. */
const LONG_TEXT = 2 << 20;

const listeners = new Set<() => void>();
/** When the running work will count as long. It is infinite if no work is running, or if it was reported already. */
let longAt = Infinity;
let steps = 0;

/** Calls `listener` from within each piece of long work, until the returned function is called. */
export function onLongWork(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Runs synchronous work that calls {@link step}. */
export function watched<T>(work: () => T): T {
  if (longAt < Infinity) return work();
  longAt = performance.now() + LONG_MS;
  try {
    return work();
  } finally {
    longAt = Infinity;
  }
}

/** Loops over a state call this for each value. */
export function step(): void {
  if (++steps < STEPS_PER_CHECK) return;
  steps = 0;
  if (longAt < Infinity && performance.now() >= longAt) report();
}

export function parseJson(text: string): unknown {
  if (text.length >= LONG_TEXT) report();
  return JSON.parse(text);
}

function report(): void {
  longAt = Infinity;
  for (const listener of listeners) listener();
}
