/** The data directories in `tests/data`, which earlier releases have written. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

import type { Cluster } from "@quorate/testkit/cluster";

/**
 * Returns a function for a cluster's `prepare` option, which unpacks the named archive into the cluster's directory.
 */
export function unpack(name: "earlier-release" | "earlier-services"): (cluster: Cluster) => void {
  const archive = fileURLToPath(new URL(`../../data/${name}.tar.gz`, import.meta.url));
  return ({ directory }) => {
    const { status, stderr } = spawnSync("tar", ["-xzf", archive, "-C", directory]);
    assert.equal(status, 0, String(stderr));
  };
}
