import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { Doc, encodeCached, type Nested, SharedArray, SharedText } from "../index.ts";

function normalized(update: Uint8Array): Uint8Array {
  const doc = new Doc({ client: 0, cleansUp: false });
  doc.apply(update);
  return doc.encode();
}

test("cached sections give the same document as encoding anew, after any edits", () => {
  const [random, server, filler] = [new Random(1), new Doc({ client: 0, cleansUp: false }), new Doc({ client: 9 })];
  for (let left = 10_000; left > 0; left--) filler.root("filler", SharedText).insert(0, "x");
  server.apply(filler.encode());
  const editors = [1, 2, 3, 4].map((client) => new Doc({ client }));
  const updates: Uint8Array[] = [];
  for (const editor of editors) editor.onUpdate((update, _, isLocal) => isLocal && updates.push(update));
  for (let step = 0; step < 80; step++) {
    const editor = editors[random.below(editors.length)]!;
    if (random.chance(1, 2)) for (const update of updates) editor.apply(update);
    const [list, before] = [editor.root("list", SharedArray), updates.length];
    const at = random.below(list.length + 1);
    const text = (list.toArray()[at] as Nested | undefined)?.as(SharedText);
    if (text === undefined) list.push(SharedText.draft());
    else if (random.chance(1, 8)) list.delete(at);
    else if (text.length > 0 && random.chance(1, 2)) text.delete(random.below(text.length), 1);
    else text.insert(random.below(text.length + 1), "ab");
    for (const update of updates.slice(before)) server.apply(update);
    const update = encodeCached(server);
    assert.equal(Buffer.compare(normalized(update), server.encode()), 0);
  }
});
