import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { contentOf, Doc, type Json, writeContent } from "../index.ts";

/** Writes JSON the way a server does, and applies the difference to an editor's document. Returns its size in bytes. */
function write(editor: Y.Doc, json: Json): number {
  const doc = new Doc({ client: 1000 + editor.store.clients.size, cleansUp: false });
  doc.apply(Y.encodeStateAsUpdate(editor));
  let bytes = 0;
  doc.onUpdate((update) => {
    bytes += update.length;
    Y.applyUpdate(editor, update);
  });
  writeContent(doc, json);
  return bytes;
}

function read(editor: Y.Doc): Json {
  const doc = new Doc({ client: 0 });
  doc.apply(Y.encodeStateAsUpdate(editor));
  return contentOf(doc);
}

const text = (value: string, ...marks: Json[]) => ({ type: "text", text: value, ...(marks.length > 0 && { marks }) });
const paragraph = (...content: Json[]) => ({ type: "paragraph", content });
const page = (...content: Json[]) => ({ default: { type: "doc", content } });

test("a cursor stays at its word while text, marks and blocks change around it", () => {
  const editor = new Y.Doc();
  write(editor, page(paragraph(text("The quick brown fox jumps"))));
  const fragment = editor.getXmlFragment("default");
  assert.equal(fragment.toJSON(), "<paragraph>The quick brown fox jumps</paragraph>");
  const words = (fragment.get(0) as Y.XmlElement).get(0) as Y.XmlText;
  const cursor = Y.createRelativePositionFromTypeIndex(words, "The quick br".length);
  const edited = paragraph(text("A slow "), text("brown", { type: "bold" }), text(" fox jumps"));
  const wanted = page(paragraph(text("New")), { ...edited, attrs: { align: "left" } });
  write(editor, wanted);
  assert.deepEqual(read(editor), wanted);
  const place = Y.createAbsolutePositionFromRelativePosition(cursor, editor)!;
  assert.deepEqual([place.type === words, place.index], [true, "A slow br".length]);
  assert.equal(write(editor, wanted), 0);
});

test("shared types, bytes and formatting stay what they are, and new elements follow their siblings", () => {
  const editor = new Y.Doc();
  editor.getText("title").insert(0, "Big plan", { bold: true });
  editor.getText("gone").insert(0, "x");
  editor.getMap("meta").set("picture", Uint8Array.of(1));
  const first = new Y.Map<unknown>([
    ["id", 1],
    ["note", new Y.Text("milk")],
  ]);
  const todos = editor.getArray<Y.Map<unknown>>("todos");
  todos.push([first]);
  const rows = [
    { id: 0, note: "tea" },
    { id: 1, note: "oat milk", done: true },
  ];
  const wanted = { title: "Big new plan", meta: { picture: "AQL/" }, todos: rows };
  write(editor, wanted);
  assert.deepEqual(read(editor), wanted);
  assert.deepEqual(editor.getText("title").toDelta(), [{ insert: "Big new plan", attributes: { bold: true } }]);
  assert.deepEqual(editor.getMap("meta").get("picture"), Uint8Array.of(1, 2, 255));
  assert.ok(todos.get(1) === first && todos.get(0).get("note") instanceof Y.Text);
});

test("any sequence of writes reads back as it was written", () => {
  let seed = 1;
  const below = (count: number): number => (seed = (seed * 48_271) % 2_147_483_647) % count;
  const some = <T>(make: (at: number) => T): T[] => Array.from({ length: 1 + below(4) }, (_, at) => make(at));
  const words = (): string => some(() => ["a ", "ab", " ", "😀", "😁", "abc "][below(6)]).join("");
  const inline = (at: number): Json => {
    if (below(5) === 0) return { type: "image", attrs: { src: words() } };
    return at % 2 === 0 ? text(words()) : text(words(), { type: "link", attrs: { href: below(2) } });
  };
  const block = (): Json => (below(4) === 0 ? { type: "quote", content: [block()] } : paragraph(...some(inline)));
  const editor = new Y.Doc();
  for (let round = 0; round < 150; round++) {
    const wanted = { ...page(...some(block)), title: words(), list: some(() => [below(3), words(), [1]][below(3)]!) };
    write(editor, wanted);
    assert.deepEqual(read(editor), wanted);
  }
});

test("a text with an embed is read as a node, so that the embed is not lost", () => {
  const editor = new Y.Doc();
  editor.getText("quill").applyDelta([{ insert: "See " }, { insert: { image: "a.png" } }]);
  const image = { type: "embed", attrs: { value: { image: "a.png" } } };
  assert.deepEqual(read(editor), { quill: { type: "doc", content: [text("See "), image] } });
  const bold = { type: "bold", attrs: { value: true } };
  write(editor, { quill: { type: "doc", content: [text("See ", bold), image] } });
  assert.deepEqual(editor.getText("quill").toDelta(), [
    { insert: "See ", attributes: { bold: true } },
    { insert: { image: "a.png" } },
  ]);
});

test("JSON of the wrong form is refused, and the error names its path", () => {
  const editor = new Y.Doc();
  editor.getText("title").insert(0, "Plan");
  assert.throws(() => write(editor, { title: [] }), /"title" must be a string/);
  assert.throws(() => write(editor, page().default), /needs the name of its root/);
  assert.throws(() => write(editor, page({ type: "p", level: 1 })), /default.content\[0\] has the field "level"/);
});

test("the JSON of an editor that has a form of its own is refused, also for an empty document", () => {
  const children = [{ type: "paragraph", version: 1, children: [{ type: "text", version: 1, text: "Hello" }] }];
  const root = { type: "root", version: 1, direction: null, format: "", indent: 0, children };
  assert.throws(() => write(new Y.Doc(), { root }), /Lexical's own JSON/);
  assert.throws(() => write(new Y.Doc(), { root: { type: "doc", content: children } }), /has the field "version"/);
  assert.throws(() => write(new Y.Doc(), { default: { root } }), /Lexical's own JSON/);
  const delta = { ops: [{ insert: "Hello", attributes: { bold: true } }, { insert: "\n" }] };
  for (const content of [delta, { quill: delta }, { quill: delta.ops }]) {
    assert.throws(() => write(new Y.Doc(), content), /Quill's own JSON/);
  }
  write(new Y.Doc(), { ops: [{ insert: "row", table: "users" }], log: { ops: [] } });
  // Slate and BlockNote have an array of blocks.
  assert.throws(() => write(new Y.Doc(), children), /must be an object with the roots/);

  // What was read from a document can always be written back.
  const editor = new Y.Doc();
  for (const [key, value] of Object.entries(root)) editor.getMap("root").set(key, value);
  write(editor, { root: { ...root, indent: 1 } });
  assert.equal(editor.getMap("root").get("indent"), 1);
});

/** An update written by @y/y 14.0.0-rc.29, which has one kind of shared type for everything. */
const YJS_14 = `ARMBACcBBG1ldGEEdGFncwQIAAEAA3cBYXcBYncBYycBBG1ldGEFb3duZXIEKAABBARuYW1lAXcDQW5uJwEEbWV0YQV0aXRsZQQE
AAEGAlBshAEIAmFuRgEHBGJvbGQEdHJ1ZcYBCAEJBGJvbGQEbnVsbAcBBHJvd3MEKAABDQJpZAF9ASgBBW1peGVkAWsBfQEEAQVt
aXhlZAF4iAEQAn0BfQIHAQdkZWZhdWx0AwlwYXJhZ3JhcGgEAAETBUhlbGxvhAEYBiB3b3JsZEYBFARib2xkAnt9xgEYARkEYm9s
ZARudWxsAA==`;

test("a document of Yjs 14 is read with all of its values, and written in its own layout", () => {
  const doc = new Doc({ client: 2 });
  doc.apply(Buffer.from(YJS_14, "base64"));
  const values = [1, 2].map((value) => ({ type: "embed", attrs: { value } }));
  const content = {
    ...page(paragraph(text("Hello", { type: "bold" }), text(" world"))),
    meta: { owner: { name: "Ann" }, tags: ["a", "b", "c"], title: "Plan" },
    mixed: { type: "doc", attrs: { k: 1 }, content: [text("x"), ...values] },
    rows: [{ id: 1 }],
  };
  assert.deepEqual(contentOf(doc), content);
  const wanted = {
    ...content,
    ...page(paragraph(text("Hello you")), paragraph(text("Bye"))),
    meta: { ...content.meta, tags: ["a", "c", "d"] },
    rows: [{ id: 1 }, { id: 2 }],
  };
  writeContent(doc, wanted);
  assert.deepEqual(contentOf(doc), wanted);
  const editor = new Y.Doc();
  Y.applyUpdate(editor, doc.encode());
  assert.deepEqual((editor.getXmlFragment("default").get(1) as Y.XmlElement).toArray(), ["B", "y", "e"]);
});

const lines = (...all: string[]) =>
  page(...all.map((line) => (line === "" ? { type: "paragraph" } : paragraph(text(line)))));

/** Lines of which most are repeated, as in a form. */
const rows = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => [`Guest${from + at}`, "comes", "eats meat", "needs a room"]).flat();

function lineAt(editor: Y.Doc, at: number): Y.XmlText {
  return (editor.getXmlFragment("default").get(at) as Y.XmlElement).get(0) as Y.XmlText;
}

test("an edited paragraph is recognised by its words, whatever is removed or added around it", () => {
  const [ann, rent] = ["Action item: call Ann", "Action item: pay the rent"];
  const cases: [before: string[], from: number, after: string[], to: number][] = [
    [[ann, rent], 1, [`${rent} today`], 0],
    [[rent], 0, [ann, `Now: ${rent} today`], 1],
    [[ann, "", rent, "", "The end"], 2, [`${rent} today`, "", "The very end"], 0],
    [["今日は銀行に行く", "今日は家賃を払う"], 1, ["今日は家賃を必ず払う"], 0],
    [["Title", "helo"], 1, ["The title", "hello"], 1],
    [[ann, "Done", rent, "Done", "The end"], 2, [`${rent} today`, "Done", "The very end"], 0],
    [["Summary", "one twoo", "three fourr", "five sixx"], 2, ["one two", "three four", "five six", "Summary"], 1],
    [["Call Ann"], 0, ["Call Bob", "Call Ann about the new offer tomorrow morning"], 1],
    [["Rent", "pay the rent tooday"], 1, ["pay the rent today"], 0],
    [["Intro text", "Budget", "the costs"], 1, ["Budget", "Intro text.", "New", "Budget 2027", "the costs."], 3],
    [[...rows(40, 100), "End"], 120, [...rows(0, 100), "The end"], 280],
  ];
  for (const [before, from, after, to] of cases) {
    const editor = new Y.Doc();
    write(editor, lines(...before));
    const line = lineAt(editor, from);
    write(editor, lines(...after));
    assert.deepEqual(read(editor), lines(...after));
    assert.ok(lineAt(editor, to) === line, after[to]);
  }
});

test("a map without an id is recognised in its array by its values", () => {
  const editor = new Y.Doc();
  const task = (title: string) => ({ area: "the house and the garden", title });
  const maps = ["call Ann", "pay the rent"].map((title) => new Y.Map(Object.entries(task(title))));
  editor.getArray("tasks").push(maps);
  write(editor, { tasks: [task("pay the rent today")] });
  assert.ok(editor.getArray("tasks").get(0) === maps[1]);
});

test("a map never becomes one with another id, and a new map gets the types of a removed one", () => {
  const editor = new Y.Doc();
  const cards = editor.getArray<Y.Map<unknown>>("cards");
  cards.push([1, 2, 3].map((id) => new Y.Map(Object.entries({ id, notes: new Y.Text("old") }))));
  const before = cards.toArray();
  const json = { cards: [2, 4].map((id) => ({ id, notes: "new" })) };
  write(editor, json);
  assert.deepEqual(read(editor), json);
  assert.deepEqual(
    cards.map((card) => before.indexOf(card)),
    [1, -1],
  );
  assert.ok(cards.get(1).get("notes") instanceof Y.Text);
});
