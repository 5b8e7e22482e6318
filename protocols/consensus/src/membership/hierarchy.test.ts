import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { type Hierarchy, isQuorumIn, reachedIn } from "./hierarchy.ts";

/** The nodes are named 0, 1, 2 and so on. */
function hierarchyOf(weights: readonly (readonly number[])[]): Hierarchy {
  let next = 0;
  return weights.map((group) => group.map((weight) => ({ node: `${next++}`, weight })));
}

const hierarchies = fc.array(fc.array(fc.nat(4), { maxLength: 3 }), { minLength: 1, maxLength: 4 }).map(hierarchyOf);

test("a quorum has more than half of the weight in more than half of the groups with weight", () => {
  const hierarchy = hierarchyOf([[1, 1, 1], [3, 1, 1], [1, 1], [0]]);
  const isQuorum = (nodes: string) => isQuorumIn(hierarchy, (node) => nodes.includes(node));
  assert.deepEqual(["013", "367"].map(isQuorum), [true, true]);
  assert.deepEqual(["0124568", "036", ""].map(isQuorum), [false, false, false]);
});

test("any two quorums intersect", async () => {
  await fc.assert(
    fc.property(hierarchies, (hierarchy) => {
      // Two quorums must overlap. Every superset of a quorum is a quorum, so if two were disjoint, one of them and its
      // complement would both be quorums. It is enough to check for that.
      for (let set = 0; set < 1 << hierarchy.flat().length; set++) {
        const inside = (node: string) => ((set >> Number(node)) & 1) === 1;
        assert.ok(!isQuorumIn(hierarchy, inside) || !isQuorumIn(hierarchy, (node) => !inside(node)));
      }
    }),
  );
});

test("an index is committed exactly if the nodes that have reached it are a quorum", async () => {
  const indexes = fc.array(fc.nat(5), { minLength: 12, maxLength: 12 });
  await fc.assert(
    fc.property(hierarchies, indexes, (hierarchy, reached) => {
      const at = (node: string) => reached[Number(node)]!;
      const committed = reachedIn(hierarchy, at);
      for (let index = 1; index <= 6; index++) {
        assert.equal(
          isQuorumIn(hierarchy, (node) => at(node) >= index),
          index <= committed,
        );
      }
    }),
  );
});
