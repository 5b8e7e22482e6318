/** Helpers for the tests of signals, timeouts and logs. */

import type { Log } from "@quorate/net/log";

/** A logger that keeps the texts of its warnings and errors. */
export function recordingLog(): Log & { readonly lines: string[] } {
  const lines: string[] = [];
  const keep = (first: object | string, text?: string): void => void lines.push(text ?? (first as string));
  return { lines, debug() {}, info() {}, warn: keep, error: keep };
}
