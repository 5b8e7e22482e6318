import assert from "node:assert/strict";
import { test } from "node:test";

import { type Edge, WaitGraph } from "./wait-graph.ts";

/** Parses edges such as `Ap>Bp`, where `Ap` is the session of the run `A` in the database `p`. */
function graph(locks: string, notes: string): WaitGraph {
  const edges = (text: string) => text.split(" ").map((edge): Edge => [edge.slice(0, 2), edge.slice(3)]);
  return new WaitGraph(edges(locks), edges(notes));
}

const victims = (locks: string, notes: string) => [...graph(locks, notes).victims()];

test("runs that wait in a chain have no victim, even if it passes through both databases", () => {
  assert.deepEqual(victims("Ap>Bp Bm>Cm Dm>Am", "Am>Ap Bp>Bm Dp>Dm"), []);
});

test("a cycle within one database is left to that database", () => {
  assert.deepEqual(victims("Ap>Bp Bp>Ap", "Am>Ap Bm>Bp"), []);
});

test("a cycle has one victim, whatever the order of its edges", () => {
  assert.deepEqual(victims("Ap>Bp Bm>Am", "Am>Ap Bp>Bm"), ["Ap"]);
  assert.deepEqual(victims("Bm>Am Ap>Bp", "Bp>Bm Am>Ap"), ["Ap"]);
  assert.deepEqual(victims("Ax>Bx By>Cy Cz>Az", "Az>Ax Bx>By Cy>Cz"), ["Ax"]);
});

test("the victim is the run that locks in the wrong order, and not one of the runs queued behind it", () => {
  assert.deepEqual(victims("Am>Wm Bp>Ap Cp>Bp Wp>Cp", "Ap>Am Bm>Bp Cm>Cp Wm>Wp"), ["Wp"]);
});

test("separate deadlocks have a victim each, even if one waits for the other", () => {
  assert.deepEqual(victims("Ap>Bp Bm>Am Cp>Dp Dm>Cm Dm>Bm", "Am>Ap Bp>Bm Cm>Cp Dp>Dm").length, 2);
});

test("a cycle counts only if both readings have all of its edges", () => {
  const [first, second] = [graph("Ap>Bp Bm>Am", "Am>Ap Bp>Bm"), graph("Ap>Cp Cm>Am", "Am>Ap Cp>Cm")];
  assert.deepEqual([first.intersect(second).victims().size, first.intersect(first).victims().size], [0, 1]);
});
