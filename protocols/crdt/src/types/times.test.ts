/** An edit whose conflicts are decided by the time of day is refused without that time. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { counter, type HandleOf, jsonDocument, list, lww, map, mv, Replica, ROOT, tree } from "../index.ts";

const schema = map({
  title: lww.string,
  json: jsonDocument,
  steps: list(counter),
  nodes: tree(counter),
  all: mv.string,
});
type Edit = (root: HandleOf<typeof schema>) => void;

const EDITS: Readonly<Record<string, Edit>> = {
  "a write to an lww": ({ title }) => title.set("new"),
  "a write to a JSON document": ({ json }) => json.set([], { other: 1 }),
  "an insertion into a JSON array": ({ json }) => json.insert(["array"], 0, 3),
  "a move in a JSON array": ({ json }) => json.move(["array"], 0, 1),
  "a move in a list": ({ steps }) => steps.move(0, 1),
  "a move in a tree": ({ nodes }) => nodes.move(nodes.children(ROOT)[0]!, nodes.children(ROOT)[1]!),
  "a removal from a tree": ({ nodes }) => nodes.remove(nodes.children(ROOT)[0]!),
};

for (const [name, edit] of Object.entries(EDITS)) {
  test(`${name} is refused without a time, and changes nothing`, () => {
    const replica = new Replica(schema, "a");
    replica.mutate(({ json }) => json.set([], { array: [1, 2] }), 1000);
    // The other edits need no time, because none of them loses against a concurrent one.
    replica.mutate(({ steps, nodes, all }) => {
      for (const step of [1, 2]) steps.push().increment(step);
      for (let i = 0; i < 2; i++) nodes.create(ROOT);
      all.set("kept");
    });
    const before = replica.encode();
    assert.throws(() => replica.mutate(edit), { name: "TypeError", message: /mutate\(edit, Date\.now\(\)\)/ });
    assert.deepEqual(replica.encode(), before);
    replica.mutate(edit, 2000);
    assert.notDeepEqual(replica.encode(), before);
  });
}

test("a time that is not a number is refused, although JavaScript would turn it into one", () => {
  const replica = new Replica(schema, "a");
  for (const time of [null, false, "", "1000", []])
    assert.throws(() => replica.mutate(({ title }) => title.set("new"), time as never), /must be milliseconds/);
});
