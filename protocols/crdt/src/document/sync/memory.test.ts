import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { Doc } from "../core/doc.ts";
import { contentMemoryOf, memoryFor } from "./memory.ts";

function updateOf(edit: (doc: Y.Doc) => void): Uint8Array {
  const doc = new Y.Doc();
  edit(doc);
  return Y.encodeStateAsUpdate(doc);
}

/** Ends with an array of plain values, so that a struct before it which is weighed wrongly puts the reader off. */
const EVERY_KIND = updateOf((doc) => {
  const text = doc.getText("text");
  text.insert(0, "añ€😀 text");
  text.insert(1, "bold", { bold: { color: 'a "[{,' } });
  text.insertEmbed(2, { image: ["a", "b"] });
  text.delete(0, 1);
  doc.getMap("map").set("bytes", Uint8Array.of(1, 2));
  doc.getMap("map").set("child", new Y.Doc());
  doc.getXmlFragment("xml").insert(0, [new Y.XmlElement("p"), new Y.XmlText("x")]);
  doc.getArray("list").push([{ a: [1, -300, 0.5, 0.1, 2n], b: { c: null, d: true, e: Uint8Array.of(1), f: "é" } }, 7]);
});

test("the estimate for an update's content is about what the document measures once it has the update", () => {
  const doc = new Doc({ client: 1 });
  const { contentBytes } = memoryFor(doc, EVERY_KIND);
  doc.apply(EVERY_KIND);
  const measured = contentMemoryOf(doc);
  assert.ok(measured > 2000 && Math.abs(contentBytes - measured) < measured / 10, `${contentBytes} and ${measured}`);
});

test("a copy adds nothing, but still needs memory to be decoded", () => {
  const doc = new Doc({ client: 1 });
  const before = memoryFor(doc, EVERY_KIND);
  doc.apply(EVERY_KIND);
  assert.ok(before.addedBytes > 0);
  assert.deepEqual(memoryFor(doc, EVERY_KIND), { decodedBytes: before.decodedBytes, addedBytes: 0, contentBytes: 0 });
});

test("an empty container counts as much as it takes in memory, although it has two bytes in an update", () => {
  const many = (make: () => unknown): unknown[] => Array.from({ length: 1000 }, make);
  for (const [leastBytes, edit] of [
    [64, (doc) => doc.getArray("a").push(many(() => ({})))],
    [64, (doc) => doc.getMap("a").set("nested", [many(() => [])])],
    [200, (doc) => doc.getArray("a").push([many(() => new Uint8Array())])],
    [64, (doc) => doc.getText("a").insertEmbed(0, { list: many(() => ({})) })],
  ] satisfies [number, (doc: Y.Doc) => void][]) {
    const { decodedBytes, addedBytes } = memoryFor(new Doc({ client: 1 }), updateOf(edit));
    assert.ok(Math.min(decodedBytes, addedBytes) >= 1000 * leastBytes, edit.toString());
  }
});

test("the clients that a delete set names count, because the document keeps a log for each", () => {
  const update = Uint8Array.from([0, 100, ...Array.from({ length: 100 }, (_, id) => [id + 2, 1, 0, 1]).flat()]);
  assert.ok(memoryFor(new Doc({ client: 1 }), update).addedBytes >= 100 * 300);
});

test("a malformed update is estimated as far as it can be read, and its rejection is left to the decoder", () => {
  const doc = new Doc({ client: 1 });
  const whole = memoryFor(doc, EVERY_KIND).decodedBytes;
  for (let length = 0; length < EVERY_KIND.length; length++) {
    assert.ok(memoryFor(doc, EVERY_KIND.subarray(0, length)).decodedBytes <= whole);
    assert.ok(memoryFor(doc, EVERY_KIND.with(length, 0xff)).decodedBytes >= 0);
  }
});
