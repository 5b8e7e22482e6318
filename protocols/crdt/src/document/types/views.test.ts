import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import {
  Doc,
  Nested,
  SharedArray,
  SharedMap,
  SharedText,
  Subdocument,
  XmlElement,
  XmlFragment,
  XmlHook,
  XmlText,
} from "../index.ts";

test("positions out of range are rejected", () => {
  const doc = new Doc({ client: 1 });
  const text = doc.root("t", SharedText);
  const array = doc.root("a", SharedArray);
  for (const index of [-1, 1, 0.5, Number.NaN]) {
    assert.throws(() => text.insert(index, "x"), { code: "out-of-range" });
    assert.throws(() => array.insert(index, [1]), { code: "out-of-range" });
  }
  assert.throws(() => text.delete(0, 1), { code: "out-of-range" });
  assert.throws(() => text.applyDelta([{ insert: "a" }, { retain: 1 }]), { code: "out-of-range" });
  assert.equal(text.length, 0);
});

test("a deleted type can neither be read nor changed", () => {
  const map = new Doc({ client: 1 }).root("m", SharedMap);
  map.set("child", SharedMap.draft({ a: 1 }));
  const child = map.open("child", SharedMap)!;
  map.delete("child");
  assert.equal(child.isAttached, false);
  assert.throws(() => child.set("a", 2), { code: "detached" });
  assert.equal(child.get("a"), undefined);
  assert.equal(map.open("child", SharedMap), undefined);
});

test("a shared type cannot be opened as another kind", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  assert.equal(doc.root("m", SharedMap), map);
  assert.throws(() => doc.root("m", SharedText), { code: "wrong-type" });
  map.set("child", SharedText.draft("x"));
  assert.throws(() => map.open("child", SharedArray), { code: "wrong-type" });
});

test("values that updates cannot encode are rejected before anything changes", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  const cycle: { self?: unknown } = {};
  cycle.self = cycle;
  for (const value of [() => 1, Symbol("x"), new Date(0), cycle, 2n ** 70n]) {
    assert.throws(() => map.set("k", value as never), { code: "unsupported-value" });
  }
  assert.throws(() => doc.root("t", SharedText).embed(0, 1n), { code: "unsupported-value" });
  assert.equal(doc.encode().length, 2);
});

test("inserted values are copied", () => {
  const map = new Doc({ client: 1 }).root("m", SharedMap);
  const value = { list: [1] };
  map.set("k", value);
  value.list.push(2);
  assert.deepEqual(map.get("k"), { list: [1] });
});

test("a key named __proto__ is an ordinary key", () => {
  const doc = new Doc({ client: 1 });
  doc.root("m", SharedMap).set("k", JSON.parse('{"__proto__":{"polluted":true}}'));
  const copy = new Doc({ client: 2 });
  copy.apply(doc.encode());
  const value = copy.root("m", SharedMap).get("k") as { polluted?: boolean };
  assert.equal(value.polluted, undefined);
  assert.deepEqual(Object.keys(value), ["__proto__"]);
});

test("XML nests elements, formatted text and hooks", () => {
  const doc = new Doc({ client: 1 });
  const xml = doc.root("x", XmlFragment);
  const text = XmlText.draft([{ insert: "a" }, { insert: "b", attributes: { em: {} } }]);
  xml.push(XmlElement.draft("P", { class: "c" }, [text]), XmlHook.draft("widget"));
  assert.equal(xml.length, 2);
  const hook = xml.get(1);
  assert.ok(hook instanceof Nested && hook.is(XmlHook));
  hook.as(XmlHook).set("n", 1);
  assert.equal(hook.as(XmlHook).name, "widget");
  xml.delete(1);
  assert.equal(xml.toString(), '<p class="c">a<em>b</em></p>');
  const element = xml.get(0);
  assert.ok(element instanceof Nested);
  element.as(XmlElement).removeAttribute("class");
  assert.deepEqual(element.as(XmlElement).attributes(), {});
  assert.equal(element.as(XmlElement).parent?.as(XmlFragment), xml);
});

test("a Buffer is copied on its way in, also by a received update", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  const buffer = Buffer.from([1, 2, 3]);
  map.set("k", buffer);
  map.set("nested", { list: [buffer] });
  const update = Buffer.from(doc.encode());
  const peer = new Doc({ client: 2 });
  peer.apply(update);
  buffer.fill(9);
  update.fill(9);
  const bytes = new Uint8Array([1, 2, 3]);
  for (const replica of [doc, peer]) {
    const copy = replica.root("m", SharedMap);
    assert.deepEqual(copy.toJSON(), { k: bytes, nested: { list: [bytes] } });
  }
});

test("embeds and attributes that JSON cannot represent are rejected", () => {
  const text = new Doc({ client: 1 }).root("t", SharedText);
  text.insert(0, "abc");
  const bytes = new Uint8Array([1, 2]);
  for (const value of [bytes, { image: bytes }, [undefined], Number.NaN, { size: Infinity }]) {
    assert.throws(() => text.embed(0, value), { code: "unsupported-value" });
    assert.throws(() => text.format(0, 1, { a: value }), { code: "unsupported-value" });
  }
  assert.deepEqual(text.toDelta(), [{ insert: "abc" }]);
});

test("unpaired surrogates in values and keys are replaced, as other replicas decode them", () => {
  const [doc, peer] = [new Doc({ client: 1 }), new Doc({ client: 2 })];
  const map = doc.root("m", SharedMap);
  map.set("\ud800", { "\udc00": ["\ud800x"] });
  peer.apply(doc.encode());
  assert.deepEqual(map.toJSON(), peer.root("m", SharedMap).toJSON());
  assert.ok(map.has("\ud800"));
});

test("text that Yjs 14 writes into an element is shown", () => {
  const doc = new Doc({ client: 1 });
  const update = "01020100070101700309706172616772617068040001000568656c6c6f00";
  doc.apply(Buffer.from(update, "hex"));
  assert.equal(doc.root("p", XmlFragment).toString(), "<paragraph>hello</paragraph>");
});

test("a shared type is copied with its formatting and its nested types, and moved in a list", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  const words = [{ insert: "a" }, { insert: "b", attributes: { bold: true } }];
  const inner = SharedMap.draft({ n: 1, text: SharedText.draft(words) });
  map.set("from", SharedArray.draft([1, inner, new Uint8Array([7])]));
  const from = map.open("from", SharedArray)!;
  map.set("to", from.copy());
  const to = map.open("to", SharedArray)!;
  assert.deepEqual(to.toJSON(), from.toJSON());
  const copied = to.get(1);
  assert.ok(copied instanceof Nested);
  const text = copied.as(SharedMap).open("text", SharedText)!;
  assert.deepEqual(text.toDelta(), words);
  copied.as(SharedMap).set("n", 2);
  assert.deepEqual(from.toJSON(), [1, { n: 1, text: "ab" }, new Uint8Array([7])]);
  to.move(1, 2);
  assert.deepEqual(to.toJSON(), [1, new Uint8Array([7]), { n: 2, text: "ab" }]);
  assert.throws(() => to.move(3, 0), { code: "out-of-range" });
  assert.throws(() => to.move(0, 3), { code: "out-of-range" });
  assert.throws(() => map.set("k", from as never), /insert a draft, such as its copy/);
  const peer = new Doc({ client: 2 });
  peer.apply(doc.encode());
  assert.deepEqual(peer.root("m", SharedMap).toJSON(), map.toJSON());
});

test("subdocuments are created, read and set again, as in Yjs", () => {
  const doc = new Doc({ client: 1 });
  const map = doc.root("m", SharedMap);
  map.set("page", new Subdocument("page-1", { autoLoad: true }));
  doc.root("a", SharedArray).push(new Subdocument("page-2"));
  map.set("again", map.get("page") as Subdocument);
  const yjs = new Y.Doc();
  Y.applyUpdate(yjs, doc.encode());
  for (const key of ["page", "again"]) {
    const page = yjs.getMap("m").get(key);
    assert.ok(page instanceof Y.Doc);
    assert.equal(page.guid, "page-1");
    assert.equal(page.autoLoad, true);
  }
  assert.equal((yjs.getArray("a").get(0) as Y.Doc).guid, "page-2");
  assert.throws(() => doc.root("t", SharedText).embed(0, new Subdocument("x")), { code: "unsupported-value" });
});

test("typing continues where it was inserted, behind a surrogate pair", () => {
  const text = new Doc({ client: 1 }).root("t", SharedText);
  text.insert(0, "\u{1F600}");
  text.insert(1, "a");
  text.insert(2, "b");
  assert.equal(text.toString(), "\u{1F600}ba");
});
