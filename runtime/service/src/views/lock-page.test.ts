import assert from "node:assert/strict";
import { test } from "node:test";

import { lockPage, PAGE, withAncestors } from "./lock-page.ts";
import type { Lock } from "./responses.ts";

const held = (name: string): Lock => ({ name, mode: "shared", holders: [], waiters: [], more: 0 });

/** Returns one page out of a million locks, and how many locks were visited to build it. */
function pageOf(filter: string, from: number, isVisible: (name: string) => boolean = () => true) {
  let visited = 0;
  function* names(): Iterable<string> {
    while (visited < 1_000_000) yield `lock-${visited++}`;
  }
  const { locks, next } = lockPage(names(), { filter, from }, isVisible, held);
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

test("neither a page nor the work to build it reveals whether a hidden lock matches the filter", () => {
  const [matching, other] = ["lock", "other"].map((filter) => {
    let checks = 0;
    return [pageOf(filter, 0, () => ++checks < 0), checks];
  });
  assert.deepEqual(matching, other);
});

test("a page of a tree checks each ancestor once, and leaves out names of more than 1,000 characters", () => {
  const checked: string[] = [];
  const isVisible = withAncestors((path) => checked.push(path) > 0 && path !== "/closed");
  const names = ["/", "/a/b/1", "/a/b/2", "/closed/c/3", "/d".repeat(100_000)];
  const { locks } = lockPage(names, { filter: "", from: 0 }, isVisible, held);
  assert.deepEqual(locks, names.slice(0, 3).map(held));
  assert.deepEqual(checked, ["/", "/", "/a", "/a/b", "/a/b/1", "/a/b/2", "/closed"]);
});
