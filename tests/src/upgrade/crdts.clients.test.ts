/** Replicas and documents read what each release has saved or sent, and that release reads what they write. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { CURRENT, LAST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import type { HandleOf } from "quorate/crdt";

import { entryOf } from "./entries.ts";

const crdtOf = (release: Release) => entryOf(release, "quorate/crdt");
const { ROOT } = crdtOf(CURRENT);

/** It has every type, because each encodes its items in its own way. */
function schemaOf(release: Release) {
  const crdt = crdtOf(release);
  const { list, lww, map, mapOf, mv } = crdt;
  return map({
    likes: crdt.counter,
    views: crdt.growCounter,
    votes: crdt.upDownCounter,
    stock: crdt.boundedCounter,
    last: map({ text: lww.string, number: lww.number, boolean: lww.boolean, json: lww.json }),
    all: map({ text: mv.string, number: mv.number, boolean: mv.boolean, json: mv.json }),
    isOn: crdt.flag,
    isOpen: crdt.disableWinsFlag,
    tags: crdt.set.string,
    ids: crdt.growSet.number,
    staff: crdt.removeWinsSet.string,
    coupons: crdt.twoPhaseSet.string,
    byName: mapOf(crdt.counter),
    todos: list(map({ title: lww.string })),
    folders: crdt.tree(lww.string),
    settings: crdt.jsonDocument,
  });
}
type Root = HandleOf<ReturnType<typeof schemaOf>>;

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "hex"));
const plain = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (_, part: unknown) => (part instanceof Set ? [...part] : part)));

function add(root: Root, word: string): void {
  for (const counter of [root.likes, root.views, root.votes, root.stock, root.byName.at(word)]) counter.increment(300);
  for (const { text, number, boolean, json } of [root.last, root.all]) {
    text.set(`${word} é`);
    number.set(word.length / 4);
    boolean.set(true);
    json.set({ word: [null, -1] });
  }
  for (const flag of [root.isOn, root.isOpen]) flag.enable();
  for (const set of [root.tags, root.staff, root.coupons]) set.add(word);
  root.ids.add(word.length);
  for (const at of [0, 1, 1]) root.todos.insert(at).title.set(`${word} ${root.todos.length}`);
  root.folders.at(root.folders.create(root.folders.create(ROOT))).set(word);
  root.settings.set([], { [word]: [1, { a: "b" }] });
}

function remove(root: Root): void {
  for (const counter of [root.likes, root.votes, root.stock]) counter.decrement(7);
  root.isOpen.disable();
  for (const set of [root.tags, root.staff, root.coupons, root.byName]) set.remove("pack");
  root.todos.move(0, 3);
  root.todos.remove(1);
  const [first, second] = root.folders.children(ROOT);
  root.folders.move(first!, second!, 0);
  root.folders.remove(root.folders.children(first)[0]!);
}

/** Lets two replicas edit at the same time, and returns each kind of bytes that they make. */
function history(release: Release) {
  const [{ Replica }, schema] = [crdtOf(release), schemaOf(release)];
  const [ada, bob] = [new Replica(schema, "ada"), new Replica(schema, "bob")];
  ada.mutate((root) => add(root, "pack"), 1.8e12);
  bob.mutate((root) => add(root, "travel"), 1.8e12 + 1);
  const rows = [ada.encode(), bob.delta()!];
  ada.merge(rows[1]);
  ada.delta();
  ada.mutate(remove, 1.8e12 + 2);
  rows.push(ada.delta()!);
  const { version } = ada;
  ada.stable(version);
  ada.mutate((root) => root.last.text.set("done"), 1.8e12 + 3);
  rows.push(ada.encode(version));
  const [messages, greetings] = [[] as Uint8Array[], [] as Uint8Array[]];
  new Replica(schema, "new").sync((message) => greetings.push(message));
  ada.sync((message) => messages.push(message)).receive(greetings[0]!);
  return { rows: rows.map(hex), state: hex(ada.encode()), messages: messages.map(hex), value: plain(ada.value) };
}

/** Checks that replicas of `reader` read a state, updates and the messages of a connection, and can go on editing. */
function checkReads(reader: Release, { rows, state, messages, value }: ReturnType<typeof history>): void {
  const [{ Replica }, schema] = [crdtOf(reader), schemaOf(reader)];
  const connected = new Replica(schema, "cy");
  const connection = connected.sync(() => {});
  for (const message of messages) connection.receive(bytesOf(message));
  for (const replica of [
    Replica.decode(schema, "cy", bytesOf(state)),
    Replica.decode(schema, "cy", rows.map(bytesOf)),
    connected,
  ]) {
    assert.deepEqual([plain(replica.value), hex(replica.encode())], [value, state]);
    replica.mutate((root) => add(root, "return"), 1.8e12 + 4);
    assert.equal(Replica.decode(schema, "dan", replica.encode()).value.last.text, "return é");
  }
}

testOnReleases("replicas read each other's states, updates and messages", async (release) => {
  checkReads(CURRENT, history(release));
  checkReads(release, history(CURRENT));
});

test("the same edits give the same bytes as in the last release", () => {
  assert.deepEqual(history(CURRENT), history(LAST_RELEASE));
});

function savedDocuments(release: Release) {
  const { Doc, save, SharedArray, SharedMap, SharedText, XmlElement, XmlFragment, XmlText } = crdtOf(release);
  return [true, false].map((collects) => {
    const [doc, other] = [new Doc({ client: 1, collects }), new Doc({ client: 2 ** 32 - 1 })];
    const text = doc.root("body", SharedText);
    text.insert(0, "The first draft of a café's menu 🙂");
    other.apply(doc.encode());
    other.root("body", SharedText).insert(10, "rough ");
    text.delete(4, 6);
    text.format(0, 3, { bold: true });
    doc.apply(other.encode());
    doc.root("cards", SharedArray).push(SharedMap.draft({ title: "Soup", photo: Uint8Array.of(1, 2) }), 1.5, null);
    doc.root("page", XmlFragment).push(XmlElement.draft("hr"), XmlText.draft("Hello"));
    return { collects, saved: hex(save(doc)), update: hex(doc.encode()) };
  });
}

testOnReleases("a document is loaded from its saved form, and saved in the same way", async (release) => {
  const [stored, { load }] = [savedDocuments(release), crdtOf(CURRENT)];
  for (const { collects, saved, update } of stored)
    assert.equal(hex(load(bytesOf(saved), { client: 3, collects }).encode()), update);
  assert.deepEqual(savedDocuments(CURRENT), stored);
});
