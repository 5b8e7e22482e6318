/**
 * Tests synchronisation and broadcast on a single node. Names such as ZOOKEEPER-3911 refer to ZooKeeper issues with the
 * same scenario.
 */

import assert from "node:assert/strict";
import { suite, test } from "node:test";

import { disk, entriesOf, Harness } from "./harness.fixture.ts";
import { Divergence } from "../log/divergence.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { NO_ZXID, type Zxid, zxidOf } from "./zxid.ts";

const diff = (index: number, epoch: number) => ({ type: "sync", mode: "diff", zxid: zxidOf(epoch, index) }) as const;
const propose = (index: number, words: string, commit: Zxid = NO_ZXID) => {
  const entries = entriesOf(words);
  return { type: "propose", zxid: zxidOf(entries[0]!.term, index), entries, commit } as const;
};
const newLeader = { type: "newLeader" } as const;
const ping = (established: boolean) =>
  ({ type: "ping", epoch: 3, session: 1, round: 1, sent: 0, established }) as const;

suite("synchronisation, the follower", () => {
  test("NEWLEADER is acknowledged when the history is durable (ZOOKEEPER-3911, ZOOKEEPER-4646)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    harness.sync();
    harness.stream("c", diff(0, 0), 2);
    harness.stream("c", propose(1, "x@1 y@1"), 2);
    harness.clear();
    harness.stream("c", newLeader, 2);
    const acks = harness.sent.filter(({ message }) => message.type === "ack");
    assert.equal(acks.length, 1);
    assert.ok(!acks[0]!.eager && acks[0]!.after === harness.written, "the ack waits for the disk");
    assert.deepEqual(harness.lastTo("c", "ack").zxid, zxidOf(1, 2));
    assert.ok(harness.lastTo("c", "ack").synced);
  });

  test("the history is persisted before the epoch (ZOOKEEPER-4643, ZOOKEEPER-4785)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    harness.clear();
    // Deliver all messages without calling `onIdle`, so that nothing is persisted in between.
    harness.zab.onMessage(harness, "c", { ...diff(0, 0), epoch: 2, session: 1, number: 1 });
    harness.zab.onMessage(harness, "c", { ...propose(1, "x@1"), epoch: 2, session: 1, number: 2 });
    harness.zab.onMessage(harness, "c", { ...newLeader, epoch: 2, session: 1, number: 3 });
    harness.zab.onIdle(harness);
    assert.deepEqual(harness.recordTypes, ["history", "currentEpoch"]);
    const torn = new Harness(harness.records.slice(0, 1));
    assert.equal(torn.zab.log.currentEpoch, 0);
  });

  for (const [what, zxid] of [
    ["a missing counter", zxidOf(1, 3)],
    ["a repeated counter", zxidOf(1, 1)],
    ["an earlier epoch", zxidOf(0, 2)],
  ] as const) {
    test(`${what} ends the session, and nothing is appended (ZOOKEEPER-2418, ZOOKEEPER-4925)`, () => {
      const harness = new Harness();
      harness.followIt("c", 2);
      harness.stream("c", diff(0, 0), 2);
      harness.stream("c", propose(1, "x@1"), 2);
      const entries = entriesOf(`y@${zxid.epoch}`);
      harness.stream("c", { type: "propose", zxid, entries, commit: NO_ZXID }, 2);
      assert.deepEqual(harness.held, ["x@1"]);
      assert.equal(harness.lastTo("c", "followerInfo").attempt, 2);
    });
  }

  test("a commit between NEWLEADER and UPTODATE takes effect (ZOOKEEPER-4394)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    harness.stream("c", diff(0, 0), 2);
    harness.stream("c", propose(1, "x@1 y@1"), 2);
    harness.stream("c", newLeader, 2);
    harness.stream("c", { type: "commit", zxid: zxidOf(1, 1) }, 2);
    assert.equal(harness.zab.commitIndex, 1);
    harness.stream("c", { type: "upToDate", zxid: zxidOf(1, 2) }, 2);
    assert.equal(harness.zab.commitIndex, 2, "UPTODATE carries the last one");
    assert.deepEqual([harness.zab.phase, harness.zab.leader], ["broadcast", "c"]);
  });

  test("a member that waits for a snapshot appends nothing (ZOOKEEPER-2872, ZOOKEEPER-3642)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    harness.stream("c", { type: "sync", mode: "snap", zxid: zxidOf(1, 5) }, 2);
    harness.stream("c", propose(6, "z@1"), 2);
    assert.deepEqual(harness.held, []);
    const meta = {
      index: 5,
      term: 1,
      configuration: initialConfiguration({ voters: ["a", "b", "c"] }),
      configurationIndex: 0,
      sealed: false,
    };
    harness.ask({ type: "install", meta });
    assert.equal(harness.zab.commitIndex, 5);
    harness.beginSession("c", 2, 2);
    assert.deepEqual(harness.lastTo("c", "ackEpoch").ends, [zxidOf(1, 5)]);
  });

  test("TRUNC drops exactly the entries after its zxid, and never committed ones (ZOOKEEPER-1154)", () => {
    const harness = new Harness(disk(2, "u@1 v@1 w@2"));
    harness.followIt("c", 3);
    harness.clear();
    harness.stream("c", { type: "sync", mode: "trunc", zxid: zxidOf(1, 1) }, 3);
    assert.deepEqual(harness.held, ["u@1"]);
    assert.deepEqual(harness.records, [{ type: "history", index: 2, entries: [] }]);
    harness.stream("c", propose(2, "x@3", zxidOf(3, 2)), 3);
    assert.deepEqual(harness.held, ["u@1", "x@3"]);
    const bad = { type: "sync", mode: "trunc", zxid: zxidOf(1, 1) } as const;
    harness.stream("c", bad, 3);
    assert.deepEqual(harness.held, ["u@1", "x@3"]);
    assert.throws(() => harness.receive("c", ping(true)), Divergence);
  });

  for (const source of ["a snapshot", "another member"]) {
    test(`a deposed leader may lack an entry that ${source} has shown to be committed (zab-B11)`, () => {
      // The leader of epoch 3 lacks the entry w, and is never established. The leader of epoch 4 has committed w.
      const harness = new Harness(disk(2, "u@1 v@2 w@2"));
      const configuration = initialConfiguration({ voters: ["a", "b", "c"] });
      const meta = { index: 3, term: 2, configuration, configurationIndex: 0, sealed: false };
      if (source === "a snapshot") harness.ask({ type: "install", meta });
      else harness.notify("b", { acceptedEpoch: 4, commit: zxidOf(2, 3) });
      harness.followIt("c", 3);
      harness.clear();
      harness.stream("c", { type: "sync", mode: "trunc", zxid: zxidOf(2, 2) }, 3);
      harness.stream("c", newLeader, 3);
      harness.receive("c", ping(false));
      assert.deepEqual([harness.zab.commitIndex, harness.held], [3, ["u@1", "v@2", "w@2"]]);
      assert.deepEqual([harness.records, harness.sent], [[], []], "it neither enters the epoch nor acknowledges");
    });
  }

  test("a member that has entered the epoch ignores a late TRUNC (zab-B11)", () => {
    const harness = new Harness(disk(2, "u@1 y@2"));
    harness.followIt("c", 2);
    harness.clear();
    harness.stream("c", { type: "sync", mode: "trunc", zxid: zxidOf(1, 1) }, 2);
    assert.deepEqual([harness.held, harness.records], [["u@1", "y@2"], []]);
    assert.equal(harness.lastTo("c", "followerInfo").attempt, 2, "that session is over");
  });

  for (const [what, epoch, session] of [
    ["of an earlier epoch with the same number", 3, 1],
    ["of the same epoch", 2, 2],
  ] as const) {
    test(`early messages of a session ${what} do not belong to the next one (zab-B17)`, () => {
      const harness = new Harness();
      harness.followIt("c", 2);
      harness.receive("c", { ...propose(1, "x@1"), epoch: 2, session: 1, number: 2 });
      harness.receive("c", { ...newLeader, epoch: 2, session: 1, number: 3 });
      harness.beginSession("c", epoch, session);
      harness.stream("c", diff(0, 0), epoch, session);
      assert.deepEqual([harness.held, harness.zab.log.currentEpoch], [[], 0]);
    });
  }

  test("a session ends if two pings show that a message is missing (zab-B17)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    harness.stream("c", diff(0, 0), 2);
    harness.receive("c", { ...propose(2, "y@1"), epoch: 2, session: 1, number: 3 });
    assert.deepEqual(harness.held, [], "it waits for its predecessor");
    const ping = { type: "ping", epoch: 2, session: 1, established: true, round: 1 } as const;
    harness.receive("c", { ...ping, sent: 3 });
    assert.equal(harness.lastTo("c", "followerInfo").attempt, 1);
    harness.receive("c", { ...ping, sent: 3, round: 2 });
    assert.equal(harness.lastTo("c", "followerInfo").attempt, 2);
  });

  test("early messages wait for their predecessors; repeated ones are ignored (zab-B17)", () => {
    const harness = new Harness();
    harness.followIt("c", 2);
    const at = (number: number) => ({ epoch: 2, session: 1, number }) as const;
    harness.receive("c", { ...propose(2, "y@1"), ...at(3) });
    harness.receive("c", { ...propose(1, "x@1"), ...at(2) });
    harness.receive("c", { ...diff(0, 0), ...at(1) });
    harness.receive("c", { ...propose(1, "x@1"), ...at(2) });
    assert.deepEqual(harness.held, ["x@1", "y@1"]);
  });

  test("messages of another session are ignored", () => {
    const harness = new Harness();
    harness.followIt("c", 2, 5);
    harness.receive("c", { ...diff(0, 0), epoch: 2, session: 4, number: 1 });
    harness.receive("c", { ...propose(1, "x@1"), epoch: 2, session: 4, number: 2 });
    assert.deepEqual(harness.held, []);
    assert.equal(harness.zab.phase, "discovery");
  });
});

suite("synchronisation, the leader", () => {
  test("the leader finds the last common entry across epochs (ZOOKEEPER-1154, ZOOKEEPER-1156)", () => {
    for (const [promised, index, mode, common] of [
      // In these cases the member has entries that the leader lacks: the third of epoch 1, or one of epoch 2.
      [[NO_ZXID, zxidOf(1, 3), zxidOf(2, 4)], 4, "trunc", zxidOf(1, 2)],
      [[NO_ZXID, zxidOf(1, 1), zxidOf(2, 2)], 2, "trunc", zxidOf(1, 1)],
      [[NO_ZXID, zxidOf(1, 2), zxidOf(3, 3)], 3, "diff", zxidOf(3, 3)],
      [[NO_ZXID, zxidOf(1, 2), zxidOf(3, 5)], 5, "trunc", zxidOf(3, 4)],
      [[NO_ZXID], 0, "diff", NO_ZXID],
    ] as const) {
      const harness = new Harness(disk(5, "u@1 v@1 x@3 y@3", "a"));
      harness.discover("b", "c");
      harness.promise("b", 4, index, ...promised);
      const sync = harness.lastTo("b", "sync");
      assert.deepEqual([sync.mode, sync.zxid], [mode, common], JSON.stringify(promised));
    }
  });

  test("NEWLEADER follows the complete initial history, even with a small window (ZOOKEEPER-3104)", () => {
    const harness = new Harness(disk(1, "x y"), undefined, { inflightMessages: 1, appendBytes: 1 });
    harness.discover("b", "c");
    harness.promise("b", 0, 0, NO_ZXID);
    harness.sync();
    assert.equal(harness.allTo("b", "propose").length, 1);
    assert.equal(harness.allTo("b", "newLeader").length, 0);
    harness.ack("b", 1, false);
    assert.equal(harness.allTo("b", "propose").length, 2);
    assert.equal(harness.lastTo("b", "newLeader").number, harness.lastTo("b", "propose").number + 1);
  });

  test("acknowledgements before NEWLEADER do not count (zab-B15)", () => {
    const harness = new Harness(disk(1, "x y"));
    harness.discover("b", "c");
    harness.promise("b", 0, 0, NO_ZXID);
    harness.sync();
    harness.ack("b", 2, false);
    assert.deepEqual([harness.zab.role, harness.zab.commitIndex], ["candidate", 0]);
    harness.ack("b", 2);
    assert.deepEqual([harness.zab.role, harness.zab.commitIndex], ["leader", 2]);
  });

  test("the leader counts itself once its disk holds its epoch (zab-B15)", () => {
    const harness = new Harness();
    harness.discover("b", "c");
    harness.promise("b", 0, 0, NO_ZXID);
    harness.ack("b", 0);
    assert.equal(harness.zab.role, "candidate");
    harness.sync();
    assert.equal(harness.zab.role, "leader");
  });

  test("proposals go to all members of the epoch, synchronised or not; UPTODATE carries the last commit", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    harness.receive("c", { type: "followerInfo", attempt: 2, acceptedEpoch: 1, acceptedFrom: "a" });
    harness.promise("c", 1, 0, NO_ZXID);
    harness.propose("x");
    assert.equal(harness.lastTo("c", "propose").entries.length, 1, "c has not accepted NEWLEADER yet");
    harness.ack("b", 1);
    harness.sync();
    harness.ack("c", 1);
    assert.deepEqual(harness.lastTo("c", "upToDate").zxid, zxidOf(1, 1));
  });
});

suite("broadcast", () => {
  test("a proposal is committed when the disks of a quorum hold it, the leader's included (zab-B19)", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    const id = harness.propose("x");
    assert.ok(harness.sent.every(({ message, eager }) => message.type !== "propose" || eager));
    harness.sync();
    assert.equal(harness.zab.commitIndex, 0);
    harness.ack("c", 1);
    assert.deepEqual(harness.answers.get(id), { type: "committed", index: 1, term: 1 });
    assert.deepEqual(harness.lastTo("b", "commit").zxid, zxidOf(1, 1));
  });

  test("a follower persists one record and acknowledges once for all messages of a turn", () => {
    const harness = new Harness();
    harness.followIt("c", 1);
    harness.stream("c", diff(0, 0), 1);
    harness.stream("c", newLeader, 1);
    harness.clear();
    const at = (number: number) => ({ epoch: 1, session: 1, number }) as const;
    harness.zab.onMessage(harness, "c", { ...propose(1, "x"), ...at(3) });
    harness.zab.onMessage(harness, "c", { ...propose(2, "y z"), ...at(4) });
    harness.zab.onIdle(harness);
    assert.deepEqual(harness.recordTypes, ["history"]);
    assert.deepEqual(
      harness.allTo("c", "ack").map(({ zxid }) => zxid),
      [zxidOf(1, 3)],
    );
  });

  test("a leader resigns when the counter of its epoch is full (ZOOKEEPER-1277)", () => {
    const full = 2 ** 32 - 2;
    const meta = {
      index: full,
      term: 1,
      configuration: initialConfiguration({ voters: ["a", "b", "c"] }),
      configurationIndex: 0,
      sealed: false,
    };
    const harness = new Harness([{ type: "snapshot", meta }]);
    harness.discover("b", "c");
    harness.promise("b", 1, full, zxidOf(1, full));
    harness.sync();
    harness.ack("b", full);
    assert.equal(harness.zab.role, "leader");
    harness.propose("last");
    assert.deepEqual(harness.lastTo("b", "propose").zxid, { epoch: 2, counter: 2 ** 32 - 1 });
    const refused = harness.propose("one too many");
    assert.equal(harness.answers.get(refused)?.type, "rejected");
    harness.sync();
    harness.ack("b", full + 1);
    assert.equal(harness.zab.commitIndex, full + 1, "accepted proposals are committed first");
    assert.equal(harness.zab.phase, "election");
    assert.deepEqual(harness.notes.at(-2), { type: "steppedDown", term: 2, reason: "counterFull" });
    harness.discover("b", "c");
    harness.promise("b", 2, full + 1, zxidOf(2, full + 1));
    harness.sync();
    harness.ack("b", full + 1);
    harness.propose("first");
    assert.deepEqual(harness.lastTo("b", "propose").zxid, { epoch: 3, counter: 0 });
    assert.ok(harness.zab.lastIndex === 2 ** 32);
  });

  test("a rejected proposal uses no zxid (ZOOKEEPER-3127)", () => {
    const harness = new Harness([], undefined, { uncommittedBytes: 1 });
    harness.lead("b", "c");
    harness.propose("x");
    const refused = harness.propose("y");
    const answer = harness.answers.get(refused);
    assert.ok(answer?.type === "rejected" && answer.reason === "overloaded" && answer.definite);
    assert.equal(harness.zab.lastIndex, 1);
    harness.ack("b", 1);
    harness.sync();
    harness.propose("z");
    assert.deepEqual(harness.lastTo("b", "propose").zxid, zxidOf(1, 2));
  });

  test("the initial history does not count towards the limit of uncommitted bytes once it is committed", () => {
    const harness = new Harness(disk(1, "x"), undefined, { uncommittedBytes: 1 });
    harness.lead("b", "c");
    harness.propose("y");
    const answer = harness.answers.get(harness.propose("z"));
    assert.ok(answer?.type === "rejected" && answer.reason === "overloaded");
  });

  test("a leader that no quorum answers resigns and sends RESIGNED (zab-B21)", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    harness.fire("quorum");
    assert.equal(harness.zab.role, "leader");
    harness.fire("quorum");
    assert.equal(harness.zab.role, "candidate");
    assert.equal(harness.lastTo("c", "resigned").epoch, 1);
  });

  test("a read waits for a round of pings that begins after it arrived (zab-B23)", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    const { session, round } = harness.lastTo("b", "ping");
    const read = harness.ask({ type: "read", level: "linearizable" });
    const pong = { type: "pong", epoch: 1, session, slow: false, zxid: NO_ZXID, synced: true } as const;
    harness.receive("b", { ...pong, round });
    assert.equal(harness.answers.has(read), false, "the answer belongs to an earlier round");
    harness.receive("b", { ...pong, round: harness.lastTo("b", "ping").round });
    assert.deepEqual(harness.answers.get(read), { type: "readable", index: 0 });
  });
});

test("zab-B13: after a session that ended during synchronisation, proposals wait for an answer and are small", () => {
  const word = "x".repeat(40_000);
  const harness = new Harness(disk(1, `${word} ${word} ${word}`));
  const sizes = () => harness.allTo("c", "propose").map(({ entries }) => entries.length);
  harness.lead("b");
  for (const attempt of [1, 2]) {
    harness.receive("c", { type: "followerInfo", attempt, acceptedEpoch: 0, acceptedFrom: "" });
    harness.promise("c", 0, 0, NO_ZXID);
  }
  assert.deepEqual(sizes(), [3]);
  harness.ack("c", 0, false);
  assert.deepEqual(sizes(), [3, 1]);
  harness.ack("c", 1, false);
  assert.deepEqual(sizes(), [3, 1, 1, 1]);
});

test("a member that lacks compacted entries is offered a snapshot only when it answers", () => {
  const harness = new Harness([], undefined, { inflightMessages: 1 });
  const { zab } = harness;
  harness.lead("b", "c");
  for (const text of ["x", "y", "z"]) {
    harness.propose(text);
    harness.sync();
    harness.ack("b", zab.lastIndex);
    harness.fire("quorum");
  }
  const { epoch, session } = harness.lastTo("c", "sync");
  zab.compact(zab.snapshotMeta(zab.lastIndex), 0, Infinity);
  harness.clear();
  harness.propose("w");
  assert.equal(harness.allTo("c", "sync").length, 0);
  harness.receive("c", { type: "ack", epoch, session, zxid: NO_ZXID, synced: true });
  assert.equal(harness.lastTo("c", "sync").mode, "snap");
});
