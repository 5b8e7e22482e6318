/**
 * Helpers for the transport and storage conformance suites. They use no test runner and no Node module, so the suites
 * also run in a browser.
 */

import { ConformanceViolation } from "@quorate/kernel/conformance";

/** One test of a suite. */
export type ConformanceCase = {
  /** A sentence that states what is tested. */
  readonly title: string;
  /** Rejects with an error that says which rule was broken. Run one case at a time. */
  readonly run: () => Promise<void>;
};

/**
 * How long a case waits for a condition. No case depends on timing, as long as each step finishes within this limit.
 */
const DEADLINE_MS = 30_000;

export function expect(condition: boolean, fault: string): asserts condition {
  if (!condition) throw new ConformanceViolation(fault);
}

/** Resolves to whether the condition came true before the deadline. */
export async function eventually(holds: () => boolean): Promise<boolean> {
  const end = performance.now() + DEADLINE_MS;
  while (!holds()) {
    if (performance.now() > end) return false;
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  return true;
}

/** Returns a name that no earlier run has used, so that a case never sees another case's data or messages. */
export function uniqueName(): string {
  return `conformance-${crypto.getRandomValues(new Uint32Array(2)).join("-")}`;
}

/** Returns test bytes that differ for each seed, and that contain all 256 byte values if `length` is large enough. */
export function pattern(seed: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = seed + i + (i >> 8);
  return bytes;
}

export function areEqual(actual: unknown, expected: Uint8Array): boolean {
  if (!ArrayBuffer.isView(actual) || !("length" in actual) || actual.length !== expected.length) return false;
  // The cast is safe because this is a typed array, though perhaps from another realm, as in Jest.
  const bytes = actual as Uint8Array;
  for (let i = 0; i < expected.length; i++) if (bytes[i] !== expected[i]) return false;
  return true;
}
