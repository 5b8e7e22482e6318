/**
 * Tests elections and discovery on a single node. Names that start with ZOOKEEPER- refer to ZooKeeper issues with the
 * same scenario.
 */

import assert from "node:assert/strict";
import { suite, test } from "node:test";

import { initialConfiguration } from "../membership/changes.ts";
import { compareVotes } from "./election.ts";
import type { Vote } from "./messages.ts";
import { disk, Harness } from "./harness.fixture.ts";
import { NO_ZXID, zxidOf } from "./zxid.ts";

suite("elections", () => {
  test("votes are compared by epoch, zxid, rank and name (zab-B1)", () => {
    const least: Vote = { peerEpoch: 1, zxid: zxidOf(1, 1), rank: 1, node: "a" };
    const ordered: readonly Vote[] = [
      least,
      { ...least, node: "b" },
      { ...least, rank: 2 },
      { ...least, zxid: zxidOf(1, 2), rank: 0 },
      { ...least, peerEpoch: 2, zxid: NO_ZXID },
    ];
    for (const [i, vote] of ordered.slice(1).entries()) {
      assert.ok(compareVotes(vote, ordered[i]!) > 0, JSON.stringify(vote));
    }
  });

  test("a node does not vote for a candidate that its own messages do not reach", () => {
    const harness = new Harness();
    const vote = { peerEpoch: 5, zxid: NO_ZXID, rank: 1, node: "c" };
    harness.notify("c", { vote, reachable: false });
    assert.equal(harness.lastTo("c", "notification").vote, undefined);
    harness.notify("c", { vote });
    assert.equal(harness.lastTo("c", "notification").vote?.node, "c");
  });

  test("a node that is not connected to a quorum is not a candidate", () => {
    const five = initialConfiguration({ voters: ["a", "b", "c", "d", "e"] });
    const harness = new Harness([], five);
    harness.notify("b", {});
    assert.equal(harness.lastTo("b", "notification").vote, undefined);
    harness.notify("c", {});
    assert.equal(harness.lastTo("b", "notification").vote?.node, "a");
  });

  test("observers and voters of priority 0 are not candidates", () => {
    const traits = [{ node: "a", address: "", priority: 0 }];
    for (const members of [
      { voters: ["b", "c"], learners: ["a"] },
      { voters: ["a", "b", "c"], traits },
    ]) {
      const harness = new Harness([], initialConfiguration(members));
      for (const peer of ["b", "c"]) harness.notify(peer, {});
      assert.equal(harness.lastTo("b", "notification").vote, undefined);
    }
  });

  test("a node does not adopt a vote for an older history than its own", () => {
    const harness = new Harness(disk(2, "x@1 y@2"));
    harness.notify("c", { vote: { peerEpoch: 1, zxid: zxidOf(1, 9), rank: 9, node: "c" } });
    assert.equal(harness.lastTo("c", "notification").vote?.node, "a");
    harness.notify("c", { vote: { peerEpoch: 2, zxid: zxidOf(2, 2), rank: 1, node: "c" } });
    assert.equal(harness.lastTo("c", "notification").vote?.node, "c");
  });

  test("a node is elected some time after it has the votes of a quorum, or at once with all votes (zab-B3)", () => {
    const harness = new Harness();
    harness.notify("b", {});
    const { vote } = harness.lastTo("b", "notification");
    harness.notify("b", { vote });
    assert.equal(harness.zab.phase, "election");
    assert.ok(harness.timers.has("finalize"));
    harness.notify("c", { vote });
    assert.equal(harness.zab.phase, "discovery");
  });

  test("votes of a later round replace earlier ones; votes of an earlier round are answered (zab-B2)", () => {
    const harness = new Harness();
    harness.notify("b", {});
    harness.notify("b", { vote: harness.lastTo("b", "notification").vote, round: 7 });
    harness.fire("finalize");
    assert.equal(harness.zab.phase, "discovery");
    const other = new Harness();
    other.notify("b", { round: 7 });
    other.notify("b", { round: 3, vote: other.lastTo("b", "notification").vote });
    assert.equal(other.lastTo("b", "notification").round, 7);
    assert.ok(!other.timers.has("finalize"));
  });

  test("a node follows a leader only after the leader has reported itself (ZOOKEEPER-1732)", () => {
    const harness = new Harness();
    const vote = { peerEpoch: 0, zxid: NO_ZXID, rank: 1, node: "c" };
    harness.notify("b", { vote, state: "following", round: 4 });
    assert.equal(harness.zab.session?.leader, undefined);
    harness.notify("c", { vote, state: "leading", round: 4 });
    assert.equal(harness.zab.session?.leader, "c");
    assert.equal(harness.lastTo("c", "followerInfo").attempt, 1);
  });

  test("a node follows a leader that a quorum reports, in one round (zab-B4)", () => {
    const harness = new Harness();
    const vote = { peerEpoch: 0, zxid: NO_ZXID, rank: 1, node: "c" };
    harness.notify("c", { vote, state: "leading", round: 4 });
    assert.equal(harness.zab.session?.leader, undefined);
    harness.notify("b", { vote, state: "following", round: 3 });
    assert.equal(harness.zab.session?.leader, undefined);
    harness.notify("b", { vote, state: "following", round: 4 });
    assert.equal(harness.zab.session?.leader, "c");
  });

  test("a node with a leader reports the vote that elected it, unchanged (ZOOKEEPER-1732)", () => {
    const harness = new Harness();
    harness.followIt("c", 7);
    harness.notify("b", { round: 1 });
    const { state, vote, round } = harness.lastTo("b", "notification");
    assert.deepEqual([state, vote?.node, vote?.peerEpoch, round], ["following", "c", 99, 1]);
  });

  test("late votes do not affect a node with a leader (ZOOKEEPER-1732)", () => {
    const harness = new Harness();
    harness.followIt("c", 7);
    harness.notify("b", { round: 99, vote: { peerEpoch: 100, zxid: zxidOf(100, 1), rank: 9, node: "b" } });
    assert.equal(harness.zab.session?.leader, "c");
  });

  test("votes and acknowledgements of observers do not count", () => {
    const harness = new Harness([], initialConfiguration({ voters: ["a", "b", "c"], learners: ["l"] }));
    const own = () => harness.lastTo("b", "notification").vote;
    harness.notify("l", {});
    assert.equal(own(), undefined);
    harness.notify("b", {});
    harness.notify("l", { vote: own() });
    assert.ok(!harness.timers.has("finalize"));
    harness.notify("b", { vote: own() });
    harness.fire("finalize");
    harness.receive("l", { type: "followerInfo", attempt: 1, acceptedEpoch: 0, acceptedFrom: "" });
    assert.equal(harness.zab.log.acceptedEpoch, 0);
    harness.receive("b", { type: "followerInfo", attempt: 1, acceptedEpoch: 0, acceptedFrom: "" });
    assert.equal(harness.zab.log.acceptedEpoch, 1);
    harness.promise("l", 0, 0, NO_ZXID);
    assert.equal(harness.zab.phase, "discovery");
    harness.promise("b", 0, 0, NO_ZXID);
    harness.sync();
    harness.ack("l", 0);
    assert.equal(harness.zab.role, "candidate");
    harness.ack("b", 0);
    assert.equal(harness.zab.role, "leader");
    harness.propose("x");
    harness.sync();
    assert.equal(harness.allTo("l", "propose").length, 0);
    harness.ack("l", 1);
    assert.equal(harness.zab.commitIndex, 0, "an observer acknowledges for the window only");
    harness.ack("b", 1);
    assert.equal(harness.zab.commitIndex, 1);
    harness.propose("y");
    harness.ack("b", 2);
    harness.sync();
    assert.deepEqual(harness.lastTo("l", "inform").zxid, zxidOf(1, 2), "it receives committed entries");
  });
});

suite("discovery", () => {
  test("the new epoch is later than the accepted ones of a quorum, and durable before it is sent (zab-B6)", () => {
    const harness = new Harness();
    for (const peer of ["b", "c"]) harness.notify(peer, {});
    for (const peer of ["b", "c"]) {
      harness.notify(peer, { vote: harness.lastTo("b", "notification").vote });
    }
    harness.receive("b", { type: "followerInfo", attempt: 1, acceptedEpoch: 6, acceptedFrom: "x" });
    const said = harness.sent.find(({ message }) => message.type === "leaderInfo");
    assert.ok(said !== undefined && !said.eager && said.after === harness.written);
    assert.equal(harness.lastTo("b", "leaderInfo").epoch, 7);
    assert.deepEqual(harness.records.at(-1), { type: "acceptedEpoch", epoch: 7, from: "a" });
  });

  test("an epoch is accepted from one leader only (zab-B7)", () => {
    const harness = new Harness([{ type: "acceptedEpoch", epoch: 4, from: "b" }]);
    harness.followIt("c", 4);
    assert.equal(harness.allTo("c", "ackEpoch").length, 0);
    const { attempt } = harness.lastTo("c", "followerInfo");
    harness.receive("c", { type: "leaderInfo", epoch: 5, session: 2, attempt });
    assert.equal(harness.lastTo("c", "ackEpoch").epoch, 5);
  });

  test("a leader resigns if a follower has accepted its epoch from another leader (zab-B7)", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    const taken = { type: "followerInfo", attempt: 2, acceptedEpoch: 1, acceptedFrom: "x" } as const;
    harness.receive("c", taken);
    assert.equal(harness.zab.phase, "election");
    assert.equal(harness.lastTo("b", "resigned").epoch, 1);
  });

  test("a new member that knows the epoch from a snapshot follows its leader (zab-B7)", () => {
    const harness = new Harness();
    harness.lead("b", "c");
    const joining = { type: "followerInfo", attempt: 2, acceptedEpoch: 1, acceptedFrom: "" } as const;
    harness.receive("c", joining);
    assert.equal(harness.zab.phase, "broadcast");
    assert.equal(harness.lastTo("c", "leaderInfo").epoch, 1);
  });

  test("a leader resigns if a voter has a newer history (zab-B8)", () => {
    for (const [epoch, index] of [
      [2, 1],
      [1, 3],
    ] as const) {
      const harness = new Harness(disk(1, "x y"));
      harness.discover("b", "c");
      harness.promise("b", epoch, index, zxidOf(epoch, index));
      assert.equal(harness.zab.phase, "election");
      assert.deepEqual(harness.zab.log.currentEpoch, 1);
    }
  });

  test("ACK-E reports the last committed zxid and the last one of each later epoch (zab-B10)", () => {
    const harness = new Harness(disk(4, "u@1 v@1 w@2 x@4 y@4", "b"));
    harness.followIt("c", 5);
    const { currentEpoch, index, ends } = harness.lastTo("c", "ackEpoch");
    const words = ends.map(({ epoch, counter }) => `${epoch}:${counter}`);
    assert.deepEqual([currentEpoch, index, words], [4, 5, ["0:0", "1:2", "2:3", "4:5"]]);
  });

  test("entries that were uncommitted at a restart are kept and reported (ZOOKEEPER-2845)", () => {
    const harness = new Harness(disk(1, "x y"));
    harness.followIt("c", 2);
    assert.deepEqual(harness.held, ["x@1", "y@1"]);
    assert.deepEqual(harness.lastTo("c", "ackEpoch").ends.at(-1), zxidOf(1, 2));
    assert.equal(harness.zab.commitIndex, 0, "they are not committed");
  });

  test("an accepted epoch below the current one is corrected (ZOOKEEPER-2307, ZOOKEEPER-4269)", () => {
    const harness = new Harness([
      { type: "acceptedEpoch", epoch: 2, from: "b" },
      { type: "currentEpoch", epoch: 3 },
    ]);
    assert.deepEqual([harness.zab.log.acceptedEpoch, harness.zab.log.currentEpoch], [3, 3]);
    harness.followIt("c", 3);
    assert.equal(harness.allTo("c", "ackEpoch").length, 0, "epoch 3 had another leader");
  });
});
