import assert from "node:assert/strict";
import { test } from "node:test";

import { ownerOf } from "./ownership.ts";
import type { Member } from "./vocabulary.ts";

const KEYS = Array.from({ length: 12_000 }, (_, i) => `user/${i}`);
const MEMBERS: readonly Member[] = Array.from({ length: 24 }, (_, i) => ({
  name: "web",
  address: `10.0.0.${i}:7946`,
  tags: { role: i % 2 === 0 ? "web" : "worker" },
}));

function owners(members: readonly Member[]): readonly (Member | undefined)[] {
  return KEYS.map((key) => ownerOf(key, members, {}));
}

test("members with the same name get even shares of the keys, in any order of the list", () => {
  const all = owners(MEMBERS);
  assert.deepEqual(owners(MEMBERS.toReversed()), all);
  for (const member of MEMBERS) {
    const share = all.filter((owner) => owner === member).length;
    assert.ok(share > 400 && share < 600, `${member.address} has ${share} keys instead of 500`);
  }
});

test("when a member joins, only the keys that it takes move", () => {
  const [before, after] = [owners(MEMBERS.slice(1)), owners(MEMBERS)];
  assert.ok(after.every((owner, at) => owner === before[at] || owner === MEMBERS[0]));
});

test("only members with all the wanted tags own keys", () => {
  for (const key of KEYS.slice(0, 100)) assert.equal(ownerOf(key, MEMBERS, { role: "worker" })?.tags["role"], "worker");
  assert.equal(ownerOf("key", MEMBERS, { role: "worker", zone: "a" }), undefined);
});
