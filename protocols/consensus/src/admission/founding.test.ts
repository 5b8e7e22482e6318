/** Which members begin with a fence, and from which time its floor follows (replica-S35). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { continuationOf, fencedState, identityOf, NO_ORIGIN } from "./founding.ts";

function clusterOn(state: string) {
  const disks = [9000, 100, 200].map((sinceMs, at) => ({ name: `n${at}`, round: 0, directory: `d${at}`, sinceMs }));
  return identityOf(["n0", "n1", "n2"], disks, { ...NO_ORIGIN, state });
}

test("a cluster on older data continues at the median of its founders' clocks", () => {
  const cluster = clusterOn(fencedState("backup"));
  assert.deepEqual(continuationOf(cluster, false), { clusterId: cluster.id, sinceMs: 200 });
});

test("a cluster that began empty, or on data without the mark, needs no fence", () => {
  for (const state of ["", "backup"]) assert.equal(continuationOf(clusterOn(state), false), undefined);
});

test("after a resumption only the source needs a fence, which has the time of the resumption", () => {
  for (const state of ["", fencedState("backup")]) {
    const cluster = { ...clusterOn(state), resumedMs: 70_000 };
    assert.deepEqual(continuationOf(cluster, true), { clusterId: cluster.id, sinceMs: 70_000 });
    assert.equal(continuationOf(cluster, false), undefined);
  }
});
