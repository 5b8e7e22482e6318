/** Says which cluster is the successor of another, after a recovery or a resumption. */

import type { Knowledge } from "./vocabulary.ts";

/**
 * Returns the ids of the clusters of which a node's cluster is the successor (admission-A10). Only a founded cluster
 * counts, because a single member that is started with a survivor's backup by mistake has founded nothing, and must not
 * stop a healthy cluster.
 */
export function predecessorsOf({ cluster }: Knowledge): readonly string[] {
  return cluster?.origin.replaces ?? [];
}
