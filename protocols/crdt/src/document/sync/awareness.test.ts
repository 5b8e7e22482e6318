/** Awareness, compared with y-protocols. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as awarenessProtocol from "y-protocols/awareness";
import * as Y from "yjs";

import { Awareness, DocumentError } from "../index.ts";

test("awareness messages are compatible with y-protocols in both directions", () => {
  const ours = new Awareness({ client: 1 });
  const theirs = new awarenessProtocol.Awareness(new Y.Doc());
  try {
    assert.deepEqual(ours.show({ n: 0 }, 0).added, [1]);
    ours.show({ n: 1 }, 0);
    assert.equal(Buffer.from(ours.encode()).toString("hex"), "010102077b226e223a317d");
    awarenessProtocol.applyAwarenessUpdate(theirs, ours.encode(), "net");
    assert.deepEqual(theirs.getStates().get(1), { n: 1 });
    theirs.setLocalState({ name: "y" });
    const update = awarenessProtocol.encodeAwarenessUpdate(theirs, [theirs.clientID]);
    assert.deepEqual(ours.apply(update, 5).added, [theirs.clientID]);
    assert.deepEqual(ours.states.get(theirs.clientID), { name: "y" });
    // When another client reports our client as offline, ours sends its state again.
    awarenessProtocol.removeAwarenessStates(theirs, [1], "gone");
    const gone = new Uint8Array([1, 1, 3, 4, ...Buffer.from("null")]);
    assert.deepEqual(ours.apply(gone, 6).updated, [1]);
    assert.deepEqual(ours.states.get(1), { n: 1 });
    assert.deepEqual(ours.tick(20_000).updated, [1]);
    assert.deepEqual(ours.tick(31_000).removed, [theirs.clientID]);
    assert.throws(() => ours.apply(new Uint8Array([1, 1, 1, 3, 91, 93, 32]), 0), DocumentError);
  } finally {
    theirs.destroy();
  }
});

test("the first state of a client is visible to y-protocols at once", () => {
  const theirs = new awarenessProtocol.Awareness(new Y.Doc());
  try {
    const ours = new Awareness({ client: 6 });
    ours.show({ name: "ann" }, 1);
    awarenessProtocol.applyAwarenessUpdate(theirs, ours.encode(), "net");
    assert.deepEqual(theirs.getStates().get(6), { name: "ann" });
  } finally {
    theirs.destroy();
  }
});

test("a client that was declared offline is visible again with its next state", () => {
  const server = new Awareness({ client: 9 });
  const ann = new Awareness({ client: 1 });
  ann.show({ x: 0 }, 0);
  ann.show({ x: 1 }, 1);
  server.apply(ann.encode(), 2);
  assert.deepEqual(server.remove([1], 3).removed, [1]);
  ann.show({ x: 2 }, 4);
  assert.deepEqual(server.apply(ann.encode(), 5).added, [1]);
  assert.deepEqual(server.states.get(1), { x: 2 });
});

test("a server replaces the old state of a client that has reloaded its page unnoticed", () => {
  const server = new Awareness({ client: 9 });
  const old = new Awareness({ client: 1 });
  for (let x = 0; x < 5; x++) old.show({ x }, x);
  server.apply(old.encode(), 5);
  const ann = new Awareness({ client: 1 });
  ann.show({ x: "new" }, 6);
  const { ignored } = server.apply(ann.encode(), 7);
  assert.deepEqual(ignored, [1]);
  server.remove(ignored, 7);
  assert.deepEqual(ann.apply(server.encode(ignored), 8).updated, [1]);
  assert.deepEqual(server.apply(ann.encode(), 9).added, [1]);
  assert.deepEqual(server.states.get(1), { x: "new" });
});

for (const hasSaidGoodbye of [false, true]) {
  for (const isReloaded of [false, true]) {
    const how = `${hasSaidGoodbye ? "left" : "was removed"} and ${isReloaded ? "reloads" : "reconnects"}`;
    test(`a client that ${how} is shown at once, also to y-protocols behind a relay`, (t) => {
      const behind = new awarenessProtocol.Awareness(new Y.Doc());
      t.after(() => behind.destroy());
      const bob = new Awareness({ client: 9 });
      const relay = (): void => awarenessProtocol.applyAwarenessUpdate(behind, bob.encode([1]), "net");
      let ann = new Awareness({ client: 1 });
      for (let x = 0; x < 5; x++) ann.show({ x }, x);
      bob.apply(ann.encode(), 5);
      if (hasSaidGoodbye) {
        ann.show(null, 6);
        bob.apply(ann.encode([1]), 6);
      } else bob.remove([1], 6);
      relay();
      if (isReloaded) ann = new Awareness({ client: 1 });
      if (isReloaded || hasSaidGoodbye) ann.show({ x: 4 }, 7);
      assert.deepEqual(bob.apply(ann.encode(), 7).added, [1]);
      relay();
      assert.deepEqual([bob.states.get(1), behind.getStates().get(1)], [{ x: 4 }, { x: 4 }]);
      ann.show({ x: 5 }, 8);
      assert.deepEqual(bob.apply(ann.encode(), 8).changed, [1]);
    });
  }
}

test("peers that echo everything come to rest after a departure, and show the client as gone", () => {
  const ann = new Awareness({ client: 1 });
  const peers = [new Awareness({ client: 2 }), new Awareness({ client: 3 })];
  const inFlight = [{ x: 0 }, null].map((state) => {
    ann.show(state, 0);
    return { to: 0, update: ann.encode([1]) };
  });
  for (let sent = 0; inFlight.length > 0; sent++) {
    assert.ok(sent < 100, "the echoes go on for ever");
    const { to, update } = inFlight.shift()!;
    const { added, updated, removed } = peers[to]!.apply(update, sent);
    const clients = [...added, ...updated, ...removed];
    if (clients.length > 0) inFlight.push({ to: 1 - to, update: peers[to]!.encode(clients) });
  }
  assert.deepEqual(
    peers.map(({ states }) => states.size),
    [0, 0],
  );
});

test("a list of everybody's states does not bring back a departed client", () => {
  const [ann, bob, eve] = [1, 2, 3].map((client) => new Awareness({ client }));
  for (const each of [ann!, eve!]) each.show({}, 0);
  for (const each of [bob!, eve!]) each.apply(ann!.encode(), 0);
  bob!.remove([1], 1);
  assert.deepEqual(bob!.apply(eve!.encode(), 2).added, [3]);
});

test("a client with a former id replaces its old state, which others still have", () => {
  const old = new Awareness({ client: 1 });
  for (let x = 0; x < 5; x++) old.show({ x }, x);
  const server = new Awareness({ client: 9 });
  server.apply(old.encode(), 5);
  const present = new Awareness({ client: 1 });
  present.show({ x: "new" }, 6);
  assert.deepEqual(present.apply(server.encode(), 7).updated, [1]);
  assert.deepEqual(present.states.get(1), { x: "new" });
  server.apply(present.encode(), 8);
  assert.deepEqual(server.states.get(1), { x: "new" });
});

test("a state is copied: changing the object afterwards and showing it again is a change", () => {
  const awareness = new Awareness({ client: 1 });
  const state = { x: 0 };
  awareness.show(state, 0);
  state.x = 1;
  assert.deepEqual(awareness.states.get(1), { x: 0 });
  assert.deepEqual(awareness.show(state, 1).changed, [1]);
});
