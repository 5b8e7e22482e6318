import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { planFor } from "./plan.ts";

const itemsOf = (length: number) => Array.from({ length }, (_, n) => String(1000 + n));

/** Lets the members act on their plans one by one, in a random order, until none changes. Returns the items taken. */
function settle(members: { claims: Set<string> }[], items: string[], below: (end: number) => number): number {
  let taken = 0;
  for (let waiting = [...members]; waiting.length > 0;) {
    const [member] = waiting.splice(below(waiting.length), 1);
    const claims = new Set(planFor(member!, members, items).share);
    if (claims.symmetricDifference(member!.claims).size > 0) waiting = [...members];
    taken += claims.difference(member!.claims).size;
    member!.claims = claims;
  }
  const sizes = members.map(({ claims }) => claims.size);
  assert.deepEqual(members.flatMap(({ claims }) => [...claims]).toSorted(), items);
  assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1, sizes.join());
  return taken;
}

test("shares become even, a newcomer takes only its own, and a departure moves only the leaver's items", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Random(seed);
    const below = (end: number) => random.below(end);
    const [items, members] = [itemsOf(below(40)), [{ claims: new Set<string>() }]];
    settle(members, items, below);
    for (let step = 0; step < 12; step++) {
      if (members.length > 1 && below(3) === 0) {
        const [gone] = members.splice(below(members.length), 1);
        assert.equal(settle(members, items, below), gone!.claims.size);
      } else {
        members.push({ claims: new Set() });
        assert.equal(settle(members, items, below), Math.floor(items.length / members.length));
      }
    }
  }
});

test("members that act on different states never take the same free item", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Random(seed);
    const items = itemsOf(random.below(40));
    const members = Array.from({ length: 2 + random.below(5) }, () => ({ claims: new Set<string>() }));
    settle(members, items, (end) => random.below(end));
    members.splice(random.below(members.length), 1);
    const plans = members.map((member) => planFor(member, members, items).share);
    for (const [index, member] of members.entries()) if (random.below(2) === 0) member.claims = new Set(plans[index]);
    assert.deepEqual(
      members.map((member) => planFor(member, members, items).share.toSorted()),
      plans.map((share) => share.toSorted()),
    );
  }
});

test("of two members that claim an item, the older one keeps it", () => {
  const members = [{ claims: new Set(["b"]) }, { claims: new Set(["b"]) }];
  assert.deepEqual(
    members.map((member) => planFor(member, members, ["a", "b"])),
    [
      { share: ["b"], excess: [] },
      { share: ["a"], excess: [] },
    ],
  );
});
