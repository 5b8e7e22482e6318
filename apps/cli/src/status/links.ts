/** The connections between members that are down, with their last errors. */

import type { Survey } from "./survey.ts";

export interface BrokenLink {
  /** The members that report this error for their link to `to`. */
  readonly from: readonly string[];
  readonly to: string;
  readonly error: string;
}

/** Lists the broken links. Members that report the same error about the same peer share one entry. */
export function brokenLinks({ nodes }: Pick<Survey, "nodes">): readonly BrokenLink[] {
  const links = new Map<string, BrokenLink & { from: string[] }>();
  for (const { name, report } of nodes) {
    for (const [to, error] of Object.entries(report?.linkErrors ?? {})) {
      const key = `${to} ${error}`;
      links.getOrInsert(key, { from: [], to, error }).from.push(name);
    }
  }
  return [...links.values()];
}

export function describeLink({ from, to, error }: BrokenLink): string {
  return `${from.join(", ")} cannot connect to ${to}: ${error}`;
}
