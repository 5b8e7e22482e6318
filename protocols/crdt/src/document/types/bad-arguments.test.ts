import assert from "node:assert/strict";
import { test } from "node:test";

import { Doc, SharedMap, SharedText, XmlElement, XmlFragment, XmlText } from "../index.ts";

const date = new Date(0) as never;

test("a draft with bad content does not replace the old value", () => {
  const map = new Doc({ client: 1 }).root("map", SharedMap);
  map.set("key", "old");
  for (const draft of [
    () => SharedText.draft([{ retain: 1 }]),
    () => XmlText.draft([{ insert: "a", attributes: { date } }]),
    () => XmlFragment.draft([date]),
    () => XmlElement.draft("p", {}, [date]),
  ]) {
    assert.throws(() => map.set("key", draft()), { name: "DocumentError" });
    assert.equal(map.get("key"), "old");
  }
});

test("an insertion with bad attributes does not split a surrogate pair", () => {
  const text = new Doc({ client: 1 }).root("text", SharedText);
  text.insert(0, "😀");
  assert.throws(() => text.insert(1, "a", { date }), { code: "unsupported-value" });
  assert.throws(() => text.embed(1, {}, { date }), { code: "unsupported-value" });
  assert.equal(text.toString(), "😀");
});
