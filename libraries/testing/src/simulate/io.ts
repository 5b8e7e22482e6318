import { currentProcess } from "./app-process.ts";

/**
 * Stands for one I/O operation of a fake, such as a write to a disk. It takes a millisecond, during which the host can
 * be paused or crashed. Under the `slow-io` fault it takes up to 20 ms longer, so that concurrent calls finish in any
 * order. Outside of a simulation, it waits for a real millisecond.
 * @throws nothing. If its host crashes, it never resolves.
 * @example
 * const store = { put: (key, value) => io().then(() => rows.set(key, value)) };
 */
export function io(): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, 1 + latenessMs()));
}

/** Most I/O is quick, so that a task can take several steps while another one waits for a single slow call. */
function latenessMs(): number {
  const process = currentProcess();
  if (process === undefined || process.clock.latenessMs === 0) return 0;
  process.clock.onFirstSlowIo?.();
  process.clock.onFirstSlowIo = undefined;
  const random = process.random("timers");
  return random.chance(1, 3) ? 1 + random.below(process.clock.latenessMs) : 0;
}
