/** Shows the progress of a long-running command. */

import type { Terminal } from "./terminal.ts";

const INTERVAL_MS = 3000;

/**
 * Returns a function that reports how many bytes have been processed, as in `checked 1200 of 8000 MB`. It prints to
 * standard error only every few seconds, so a short command prints nothing.
 */
export function progressOn(
  { warn }: Pick<Terminal, "warn">,
  now: () => number = () => performance.now(),
): (step: string, bytes: number, totalBytes?: number) => void {
  let shownMs = now();
  return (step, bytes, totalBytes) => {
    if (now() - shownMs < INTERVAL_MS) return;
    shownMs = now();
    const total = totalBytes === undefined ? "" : ` of ${Math.round(totalBytes / 1e6)}`;
    warn(`${step} ${Math.round(bytes / 1e6)}${total} MB`);
  };
}
