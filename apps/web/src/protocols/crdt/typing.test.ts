import assert from "node:assert/strict";
import { test } from "node:test";

import { changeOf, idBefore, moved } from "./typing.ts";

test("the caret decides which of equal letters is typed or deleted", () => {
  assert.deepEqual(changeOf("aa", "aaa", 1), { index: 0, remove: 0, insert: "a" });
  assert.deepEqual(changeOf("aa", "aaa", 3), { index: 2, remove: 0, insert: "a" });
  assert.deepEqual(changeOf("aaa", "aa", 1), { index: 1, remove: 1, insert: "" });
});

test("a change replaces whole characters, also if their first halves are equal", () => {
  assert.deepEqual(changeOf("😀😀!", "😀😁!", 4), { index: 2, remove: 2, insert: "😁" });
});

test("a caret stays with its character when an update arrives", () => {
  const change = changeOf("a red fox", "a blue fox");
  assert.deepEqual(
    [0, 2, 4, 9].map((caret) => moved(caret, change)),
    [0, 2, 6, 10],
  );
});

test("positions do not count tombstones", () => {
  const items = [
    { client: 1, clock: 0, text: "ab", isDeleted: true },
    { client: 2, clock: 5, text: "cd", isDeleted: false },
  ];
  assert.deepEqual(idBefore(items, 0), { client: 0, clock: 0 });
  assert.deepEqual(idBefore(items, 2), { client: 2, clock: 6 });
});
