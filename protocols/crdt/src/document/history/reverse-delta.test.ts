import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import * as Y from "yjs";

import { Doc } from "../core/doc.ts";
import { OurPeer } from "../peers.fixture.ts";
import { randomEdit } from "../random-edit.fixture.ts";
import { SharedText } from "../types/text.ts";
import { save } from "../wire/save.ts";
import { docBefore, joinDeltas, reverseDelta } from "./reverse-delta.ts";

const OPTIONS = { client: 9, cleansUp: false };

function docOf(update: Uint8Array, collects: boolean = true): Doc {
  const doc = new Doc({ ...OPTIONS, collects });
  doc.apply(update);
  return doc;
}

test("joined deltas lead to each earlier state, also if deleted content is freed only later", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const peers = [new OurPeer(1), new OurPeer(2)] as const;
    const collects = seed % 2 === 0;
    const doc = new Doc({ ...OPTIONS, collects });
    const states: Uint8Array[] = [];
    let deltas: Uint8Array[] = [];
    for (let round = 0; round < 6; round++) {
      const past = docOf(doc.encode(), collects);
      states.push(docOf(doc.encode()).encode());
      for (let i = 0; i < 30; i++) {
        peers[i % 2]!.run(randomEdit(random, true));
        doc.apply(peers[i % 2]!.encode());
      }
      for (const peer of peers) peer.apply(doc.encode());
      const step = reverseDelta(past, doc);
      deltas = [...deltas.map((older) => joinDeltas(older, step)), step];
    }
    const present = docOf(doc.encode());
    const found = deltas.map((delta) => docBefore(present, delta, OPTIONS).encode());
    assert.deepEqual(found, states, `seed ${seed}`);
  }
});

test("a reverse delta has only the deleted content, and the surrogate pairs that were split", () => {
  const editor = new Y.Doc();
  const text = editor.getText("text");
  const before = `\u{1F600}${"x".repeat(10_000)}\u{1F601}`;
  text.insert(0, before);
  const past = docOf(Y.encodeStateAsUpdate(editor));
  text.delete(text.length - 1, 1);
  text.delete(500, 5);
  text.insert(1, "y".repeat(10_000));
  const present = docOf(Y.encodeStateAsUpdate(editor));
  const delta = reverseDelta(past, present);
  assert.ok(delta.length < 100);
  for (const each of [delta, save(past), joinDeltas(save(past), delta)])
    assert.equal(docBefore(present, each, OPTIONS).root("text", SharedText).toString(), before);
});
