/**
 * Reads `tests/differences.yaml`, which lists every known way in which Quorate differs from the servers that it
 * replaces.
 */

import { readFileSync } from "node:fs";

import { parse } from "yaml";

interface Difference {
  readonly case: string;
  readonly original: string;
  readonly quorate: string;
  readonly source?: string;
  /** A regular expression for the mismatches that the differential test reports. */
  readonly matches?: string;
  /** The end-to-end tests of etcd that fail because of this difference, and a regular expression for their output. */
  readonly e2e?: { readonly tests: readonly string[]; readonly output: string };
}

/** The known differences, keyed by service. */
export const DIFFERENCES: Readonly<Record<string, readonly Difference[]>> = parse(
  readFileSync(new URL("../../differences.yaml", import.meta.url), "utf8"),
);

/** Patterns for the mismatches of a service that are known. */
export function knownMismatches(service: string): readonly RegExp[] {
  return DIFFERENCES[service]!.flatMap(({ matches }) => (matches === undefined ? [] : new RegExp(matches)));
}
