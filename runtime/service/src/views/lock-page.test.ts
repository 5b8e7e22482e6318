import assert from "node:assert/strict";
import { test } from "node:test";

import { lockPage, PAGE } from "./lock-page.ts";
import type { Lock } from "./things.ts";

const held = (name: string): Lock => ({ name, mode: "shared", holders: [], waiters: [], more: 0 });

/** A page of a million locks, and the number of those that were visited for it. */
function pageOf(filter: string, from: number, lockOf: (name: string) => Lock | undefined = held) {
  let visited = 0;
  function* names(): Iterable<string> {
    while (visited < 1_000_000) yield `lock-${visited++}`;
  }
  const { locks, next } = lockPage(names(), { filter, from }, lockOf);
  return { names: locks.map(({ name }) => name), next, visited };
}

test("a page visits no later locks, and the next one continues it", () => {
  const first = pageOf("", 0);
  const second = pageOf("", Number(first.next));
  assert.deepEqual([first.visited, second.visited], [PAGE + 1, 2 * PAGE + 1]);
  assert.equal(new Set([...first.names, ...second.names]).size, 2 * PAGE);
});

test("a search ends its page after 10,000 locks, and the next page continues it", () => {
  assert.deepEqual(pageOf("-12345", 0), { names: [], next: "10000", visited: 10_001 });
  assert.deepEqual(pageOf("-12345", 10_000).names, ["lock-12345"]);
});

test("a page does not show whether a hidden lock matches the filter", () => {
  const hidden = (): undefined => undefined;
  assert.deepEqual(pageOf("lock", 0, hidden), pageOf("other", 0, hidden));
});
