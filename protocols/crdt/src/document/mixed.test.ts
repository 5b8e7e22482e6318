import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { type Edit, OurPeer, type Peer, YjsPeer } from "./peers.fixture.ts";
import { randomEdit } from "./random-edit.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 15);
/**
 * Replaces the surrogate pairs in an edit. Yjs may split pairs and this package does not, so only texts without them
 * are comparable.
 */
function withoutPairs(edit: Edit): Edit {
  if (!("text" in edit)) return edit;
  return { ...edit, text: edit.text.replace(/[\ud800-\udfff]+/g, "@") };
}

function settle(peers: readonly Peer[]): void {
  // Exchange updates until the replicas stop deleting redundant format marks, and each has received the others'
  // deletions.
  for (let quietRounds = 0; quietRounds < 2; quietRounds++) {
    for (const from of peers) {
      for (const to of peers) if (from !== to) to.apply(from.encode(to.stateVector()));
    }
    if (peers.some((peer) => peer.take().length > 0)) quietRounds = -1;
  }
}

function session(seed: number, rich: boolean, steps: number, makers: readonly ((id: number) => Peer)[]): Peer[] {
  const random = new Random(seed);
  const peers = makers.map((make, i) => make(10 + i * 7 + random.below(5)));
  const inboxes: Uint8Array[][] = peers.map(() => []);
  for (let step = 0; step < steps; step++) {
    const at = random.below(peers.length);
    const peer = peers[at]!;
    if (random.below(3) < 2) peer.run(withoutPairs(randomEdit(random, rich)));
    else {
      const inbox = inboxes[at]!;
      for (let n = random.below(4); n > 0 && inbox.length > 0; n--) {
        const at = random.below(inbox.length);
        peer.apply(inbox[at]!);
        // One in four messages is delivered again later.
        if (random.below(4) > 0) inbox.splice(at, 1);
      }
    }
    for (const update of peer.take()) {
      for (const [i, inbox] of inboxes.entries()) if (i !== at) inbox.push(update);
    }
  }
  settle(peers);
  return peers;
}

function loadedByYjs(update: Uint8Array): Uint8Array {
  const peer = new YjsPeer(1);
  peer.apply(update);
  return peer.encode();
}

const ours = (id: number): Peer => new OurPeer(id);
const yjs = (id: number): Peer => new YjsPeer(id);

for (const [title, rich] of [
  ["plain text", false],
  ["all types", true],
] as const) {
  test(`replicas of ours and of Yjs converge, ${title}, whatever the order of delivery`, () => {
    let comparable = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const peers = session(seed, rich, 120, [ours, yjs, ours, yjs]);
      const expected = peers[1]!.state();
      for (const peer of peers) {
        assert.deepEqual(peer.state(), expected, `seed ${seed}: ${peer.name}`);
      }
      const bytes = Buffer.from(peers[1]!.encode());
      // Yjs merges some adjacent items only when it loads a document, so its replicas can encode differently until
      // then. Skip such runs.
      if (!bytes.equals(peers[3]!.encode()) || !bytes.equals(loadedByYjs(bytes))) continue;
      comparable++;
      for (const peer of peers) {
        assert.ok(bytes.equals(peer.encode()), `seed ${seed}: ${peer.name} encodes other bytes`);
      }
    }
    assert.ok(comparable >= SEEDS * 0.9, `the replicas of Yjs agreed in ${comparable} of ${SEEDS}`);
  });
}
