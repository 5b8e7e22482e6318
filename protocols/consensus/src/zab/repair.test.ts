/** Entries that the disk has lost (zab-B24 to zab-B26), tested with a single node. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Record, Vote } from "./messages.ts";
import { placeholderOf } from "./repair.ts";
import { disk, entriesOf, Harness } from "./harness.fixture.ts";
import { NO_ZXID, zxidOf } from "./zxid.ts";

/** Records for a history of epoch 1 that holds w, two lost entries, and z. */
function damaged(...more: readonly Record[]): readonly Record[] {
  return [
    { type: "acceptedEpoch", epoch: 1, from: "c" },
    { type: "currentEpoch", epoch: 1 },
    { type: "history", index: 1, entries: entriesOf("w") },
    { type: "damaged", index: 2, terms: [1, 1] },
    { type: "history", index: 4, entries: entriesOf("z") },
    ...more,
  ];
}

/** Returns an `absent` message, which says that its sender lacks the entry that the node has lost. */
function absent(index: number, acceptedEpoch: number) {
  return { type: "absent", index, zxid: zxidOf(1, index), acceptedEpoch } as const;
}

test("a record of entries can be replaced by their terms; a record of an epoch cannot be replaced", () => {
  const instead = { type: "damaged", index: 4, terms: [1, 2] } as const;
  assert.deepEqual(placeholderOf({ type: "history", index: 4, entries: entriesOf("x y@2") }), instead);
  assert.deepEqual(placeholderOf(instead), instead);
  assert.equal(placeholderOf({ type: "acceptedEpoch", epoch: 1, from: "c" }), undefined);
  assert.equal(placeholderOf({ type: "currentEpoch", epoch: 1 }), undefined);
  assert.equal(placeholderOf({ type: "committed", index: 1 }), undefined);
});

test("a lost entry still counts towards the zxid of a vote, and nothing is committed from it on (zab-B24)", () => {
  const harness = new Harness(damaged({ type: "committed", index: 4 }));
  assert.deepEqual([...harness.zab.damaged], [2, 3]);
  assert.equal(harness.zab.commitIndex, 1);
  const vote: Vote = { peerEpoch: 1, zxid: zxidOf(1, 3), rank: 1, node: "b" };
  harness.notify("b", { vote, commit: zxidOf(1, 3) });
  harness.notify("b", { vote, commit: zxidOf(1, 3) });
  assert.equal(harness.lastTo("b", "notification").vote, undefined, "b has fewer entries, and a does not stand");
  assert.equal(harness.zab.commitIndex, 1);
  harness.notify("b", { vote: { ...vote, zxid: zxidOf(1, 4) } });
  assert.equal(harness.lastTo("b", "notification").vote?.node, "b");
});

test("a node with lost entries is a candidate again once they are repaired (zab-B25)", () => {
  const harness = new Harness(damaged());
  for (const peer of ["b", "c"]) harness.notify(peer, {});
  assert.equal(harness.lastTo("b", "notification").vote, undefined);
  harness.fire("heartbeat");
  assert.deepEqual(harness.lastTo("b", "fetch"), {
    type: "fetch",
    index: 2,
    zxid: zxidOf(1, 2),
    acceptedEpoch: undefined,
  });
  harness.receive("b", { type: "fetched", index: 2, entries: entriesOf("x") });
  assert.equal(harness.lastTo("b", "fetch").index, 3, "it requests the next one at once");
  harness.receive("c", { type: "fetched", index: 3, entries: entriesOf("other@2") });
  assert.deepEqual([...harness.zab.damaged], [3], "an entry of another epoch does not replace it");
  harness.receive("c", { type: "fetched", index: 3, entries: entriesOf("y z") });
  assert.deepEqual(harness.held, ["w@1", "x@1", "y@1", "z@1"]);
  harness.fire("heartbeat");
  assert.equal(harness.lastTo("b", "notification").vote?.node, "a");
  const repaired = harness.records.filter(({ type }) => type === "repaired");
  const again = new Harness([...damaged(), ...repaired]);
  assert.deepEqual(again.held, harness.held, "repaired entries are durable");
});

test("a follower receives its lost entries, keeps later ones, and acknowledges known ones (zab-B25)", () => {
  const harness = new Harness(damaged());
  harness.followIt("c", 2);
  harness.sync();
  const { index, known, ends } = harness.lastTo("c", "ackEpoch");
  assert.deepEqual({ index, known, ends }, { index: 4, known: 1, ends: [NO_ZXID, zxidOf(1, 4)] });
  harness.stream("c", { type: "sync", mode: "diff", zxid: zxidOf(1, 4) }, 2);
  assert.equal(harness.zab.lastIndex, 4, "nothing is dropped");
  const propose = { type: "propose", commit: NO_ZXID } as const;
  harness.stream("c", { ...propose, zxid: zxidOf(1, 2), entries: entriesOf("x") }, 2);
  harness.sync();
  assert.deepEqual(harness.lastTo("c", "ack").zxid, zxidOf(1, 2));
  const rest = { ...propose, zxid: zxidOf(1, 3), entries: entriesOf("y z v@2"), commit: zxidOf(1, 3) };
  harness.stream("c", rest, 2);
  harness.sync();
  assert.deepEqual(harness.lastTo("c", "ack").zxid, zxidOf(2, 5));
  assert.equal(harness.zab.commitIndex, 3);
  harness.stream("c", { type: "newLeader" }, 2);
  assert.equal(harness.zab.log.currentEpoch, 2);
});

test("a node with lost entries enters no epoch (zab-B25)", () => {
  const harness = new Harness(damaged());
  harness.followIt("c", 2);
  harness.sync();
  harness.stream("c", { type: "sync", mode: "diff", zxid: zxidOf(1, 4) }, 2);
  harness.stream("c", { type: "newLeader" }, 2);
  assert.equal(harness.zab.log.currentEpoch, 1);
  assert.equal(harness.zab.phase, "discovery", "the session is over");
});

test("an observer commits the entries that it is sent, not later ones in its log (zab-B25)", () => {
  const harness = new Harness(damaged(), { voters: ["b", "c"], learners: ["a"] });
  harness.followIt("c", 2);
  harness.sync();
  harness.stream("c", { type: "sync", mode: "diff", zxid: zxidOf(1, 4) }, 2);
  harness.stream("c", { type: "inform", zxid: zxidOf(1, 2), entries: entriesOf("x y") }, 2);
  assert.equal(harness.zab.commitIndex, 3);
});

test("a leader sends everything from the first lost entry on (zab-B25)", () => {
  const harness = new Harness(disk(1, "w x y z"));
  harness.discover("b");
  const { epoch, session } = harness.lastTo("b", "leaderInfo");
  const ends = [NO_ZXID, zxidOf(1, 4)];
  harness.receive("b", { type: "ackEpoch", epoch, session, currentEpoch: 1, index: 4, known: 1, ends });
  const { mode, zxid } = harness.lastTo("b", "sync");
  assert.deepEqual({ mode, zxid }, { mode: "diff", zxid: zxidOf(1, 4) });
  const { zxid: first, entries } = harness.lastTo("b", "propose");
  assert.deepEqual(first, zxidOf(1, 2));
  assert.equal(entries.length, 3);
});

test("a lost entry is dropped once a quorum has reported it absent in answer to this request (zab-B26)", () => {
  const harness = new Harness(damaged());
  harness.fire("election");
  assert.equal(harness.lastTo("b", "fetch").acceptedEpoch, 1);
  harness.receive("b", absent(2, 1));
  harness.receive("b", absent(2, 1));
  harness.receive("c", absent(3, 1));
  harness.receive("c", absent(2, 0));
  assert.equal(harness.zab.lastIndex, 4, "one of three is no quorum, and the other answers are about other requests");
  harness.receive("c", absent(2, 1));
  assert.deepEqual(harness.held, ["w@1"]);
  assert.equal(harness.zab.damaged.size, 0);
});

test("a node accepts a later epoch before it reports an entry absent, and does neither while it follows a leader (zab-B26)", () => {
  const fetch = { type: "fetch", index: 2, zxid: zxidOf(1, 2) } as const;
  const harness = new Harness(disk(1, "w"));
  harness.receive("b", { ...fetch, acceptedEpoch: undefined });
  harness.receive("b", { ...fetch, acceptedEpoch: 3 });
  assert.equal(harness.zab.log.acceptedEpoch, 4);
  assert.deepEqual(harness.recordTypes.at(-1), "acceptedEpoch");
  assert.deepEqual(harness.allTo("b", "absent"), [absent(2, 3)]);
  const follower = new Harness(disk(1, "w"));
  follower.followIt("c", 2);
  follower.receive("b", { ...fetch, acceptedEpoch: 3 });
  assert.equal(follower.allTo("b", "absent").length, 0);
});

test("a node reports neither lost nor compacted entries as absent (zab-B26)", () => {
  const fetch = { type: "fetch", acceptedEpoch: 3 } as const;
  const harness = new Harness(damaged());
  harness.receive("b", { ...fetch, index: 2, zxid: zxidOf(1, 2) });
  assert.equal(harness.allTo("b", "absent").length + harness.allTo("b", "fetched").length, 0);
  harness.receive("b", { ...fetch, index: 4, zxid: zxidOf(1, 4) });
  assert.equal(harness.lastTo("b", "fetched").entries.length, 1);
  const { zab } = new Harness(damaged({ type: "committed", index: 1 }));
  const meta = zab.snapshotMeta(1);
  const compacted = new Harness([{ type: "snapshot", meta: { ...meta, index: 3 } }]);
  compacted.receive("b", { ...fetch, index: 2, zxid: zxidOf(1, 2) });
  assert.equal(compacted.allTo("b", "absent").length, 0);
  assert.deepEqual(compacted.outputs.at(-1), { type: "snapshotWanted", to: "b", atLeast: 3, sources: ["a"] });
});

test("lost entries survive a checkpoint, unless its snapshot covers them", () => {
  const { zab } = new Harness(damaged({ type: "committed", index: 1 }));
  const image = zab.image(zab.snapshotMeta(1));
  assert.deepEqual([...new Harness(image).zab.damaged], [2, 3]);
  const meta = { ...zab.snapshotMeta(1), index: 3 };
  const covered = new Harness([...image, { type: "snapshot", meta }]).zab;
  assert.equal(covered.damaged.size, 0);
  assert.equal(covered.log.firstIndex, 4, "placeholders are not sent");
  assert.equal(covered.commitIndex, 3);
});
