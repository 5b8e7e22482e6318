import assert from "node:assert/strict";
import { test } from "node:test";

import type { SnapshotSink, SnapshotSource } from "@quorate/consensus";

import type { LedgerCommand, LedgerResult } from "./commands.ts";
import { encodeCommand, Ledger } from "./ledger.ts";
import { txIdOf } from "./names.ts";

const NOW = 1_800_000_000_000;
const DAY = 86_400_000;

/** A ledger with two participants, at a time that tests set. */
class TestLedger {
  ledger = new Ledger();
  timeMs = NOW;

  constructor() {
    this.do({ type: "nameLedger", ledger: "home" });
    for (const name of ["a", "b"]) {
      this.do({ type: "register", registration: { name, type: "http", url: "", secret: "", identity: "" } });
    }
  }

  do(command: LedgerCommand): LedgerResult {
    return this.ledger.apply(encodeCommand(command), { timeMs: this.timeMs });
  }

  commit(tx: string, key: string = "", attempt: string = "1"): LedgerResult {
    return this.do({ type: "commit", tx, attempt, key, participants: ["a", "b"] });
  }

  /** Advances time with a command every five minutes, as an idle leader sends them. */
  wait(ms: number): void {
    for (const endMs = this.timeMs + ms; this.timeMs < endMs;) {
      this.timeMs += 300_000;
      this.do({ type: "report", branches: [] });
    }
  }

  /** Advances time in a single jump between two commands. */
  step(ms: number): void {
    this.timeMs += ms;
    this.do({ type: "report", branches: [] });
  }

  /** Commits a transaction with an idempotency key, and reports it as done at both participants. */
  finish(tx: string, key: string): void {
    this.commit(tx, key);
    this.report(tx, "done", "a", "b");
  }

  /** Replaces the ledger by one from its snapshot. */
  restart(): void {
    const ledger = new Ledger();
    ledger.install(copied(this.ledger.snapshot(), ledger.receive()));
    this.ledger = ledger;
  }

  report(tx: string, state: "done" | "contrary", ...participants: readonly string[]): void {
    const branches = participants.map((participant) => ({ tx, participant, state }));
    this.do({ type: "report", branches });
  }
}

function tx(random: string, timeoutMs: number = 10_000, ledger: string = "home"): string {
  return txIdOf({ ledger, deadlineMs: NOW + timeoutMs }, random);
}

function copied(source: SnapshotSource, sink: SnapshotSink): SnapshotSink {
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  sink.finish?.();
  return sink;
}

test("a decision is final: later requests for the opposite do not change it", () => {
  const home = new TestLedger();
  assert.equal(home.commit(tx("1")).type, "committed");
  assert.equal(home.do({ type: "abort", tx: tx("1") }).type, "committed");
  assert.equal(home.do({ type: "abort", tx: tx("2") }).type, "aborted");
  assert.equal(home.commit(tx("2")).type, "aborted");
});

test("a transaction without a record is undecided until its deadline, and aborted afterwards", () => {
  const home = new TestLedger();
  assert.equal(home.ledger.state(tx("1")), "undecided");
  home.timeMs += 10_001;
  assert.deepEqual(home.commit(tx("1")), { type: "aborted", reason: "expired", by: "" });
  assert.equal(home.ledger.state(tx("1")), "aborted");
});

test("transactions of another ledger or with an unknown participant do not commit", () => {
  const home = new TestLedger();
  const foreign = home.commit(tx("1", 1000, "away"));
  assert.deepEqual(foreign, { type: "aborted", reason: "foreign", by: "" });
  const command = { type: "commit", tx: tx("2"), attempt: "1", key: "", participants: ["a", "c"] };
  const refused = home.do({ ...command, type: "commit" });
  assert.deepEqual(refused, { type: "aborted", reason: "unknownParticipant", by: "c" });
});

test("a repeated request gets the outcome of the first one, even if a new request would be refused", () => {
  const home = new TestLedger();
  assert.deepEqual(home.commit(tx("1"), "", "1"), { type: "committed", attempt: "1" });
  assert.deepEqual(home.commit(tx("1"), "", "2"), { type: "committed", attempt: "1" });
  const command = { type: "commit", tx: tx("2"), attempt: "1", key: "", participants: ["c"] };
  home.do({ ...command, type: "commit" });
  home.do({ type: "register", registration: { name: "c", type: "http", url: "", secret: "", identity: "" } });
  assert.equal(home.do({ ...command, type: "commit" }).type, "aborted");
});

test("at most one transaction commits with an idempotency key", () => {
  const home = new TestLedger();
  home.commit(tx("1"), "invoice");
  assert.deepEqual(home.commit(tx("2"), "invoice"), { type: "aborted", reason: "repeated", by: tx("1") });
  assert.equal(home.commit(tx("2"), "invoice").type, "aborted");
  assert.equal(home.ledger.committedWith("invoice"), tx("1"));
});

test("a participant with a pending branch cannot be removed", () => {
  const home = new TestLedger();
  home.commit(tx("1"));
  assert.equal(home.do({ type: "unregister", name: "a" }).type, "refused");
  home.report(tx("1"), "done", "a", "b");
  assert.equal(home.do({ type: "unregister", name: "a" }).type, "done");
});

test("decisions are kept while branches are pending, and for a day afterwards", () => {
  const home = new TestLedger();
  home.commit(tx("1"), "invoice");
  home.commit(tx("2"));
  home.report(tx("1"), "done", "a", "b");
  home.wait(2 * DAY);
  assert.deepEqual([home.ledger.state(tx("1")), home.ledger.state(tx("2"))], ["forgotten", "committed"]);
  assert.equal(home.ledger.committedWith("invoice"), undefined);
  assert.equal(home.do({ type: "abort", tx: tx("1") }).type, "forgotten");
});

test("a key is retained for a day after the last step of the time", () => {
  const home = new TestLedger();
  home.finish(tx("1"), "invoice");
  for (const stepMs of [DAY, 365 * DAY]) {
    home.step(stepMs);
    home.wait(DAY);
    assert.equal(home.ledger.committedWith("invoice"), tx("1"));
  }
  home.wait(1);
  assert.deepEqual([home.ledger.committedWith("invoice"), home.ledger.hasKeys], [undefined, false]);
});

test("a snapshot restores retained keys, and the step for keys that are dropped later", () => {
  const home = new TestLedger();
  const keys = Array.from({ length: 2500 }, (_, index) => String(index));
  for (const key of keys) home.finish(tx(key), key);
  home.wait(DAY / 2);
  home.step(DAY / 2);
  home.restart();
  for (const _ of keys) home.step(1);
  home.restart();
  assert.equal(home.ledger.state(tx(keys.at(-1)!)), "forgotten");
  assert.deepEqual(
    keys.map((key) => home.ledger.committedWith(key)),
    keys.map((key) => tx(key)),
  );
});

test("a replica from a snapshot refuses a retained key, too", () => {
  const home = new TestLedger();
  home.finish(tx("1"), "invoice");
  home.step(2 * DAY);
  const digest = home.ledger.digest();
  home.restart();
  assert.equal(home.ledger.digest(), digest);
  const again = home.commit(tx("2", 2 * DAY + 10_000), "invoice");
  assert.deepEqual(again, { type: "aborted", reason: "repeated", by: tx("1") });
});

test("old decisions are dropped again after all were, but not one that has become heuristic", () => {
  const home = new TestLedger();
  const finish = (random: string): string => {
    const name = tx(random, home.timeMs - NOW + 10_000);
    home.commit(name);
    home.report(name, "done", "a", "b");
    return name;
  };
  const statesAfterTwoDays = (...txs: readonly string[]): readonly string[] => {
    home.timeMs += 2 * DAY;
    home.do({ type: "unregister", name: "nothing" });
    return txs.map((each) => home.ledger.state(each));
  };
  assert.deepEqual(statesAfterTwoDays(finish("1")), ["forgotten"]);
  const [heuristic, later] = [finish("2"), finish("3")];
  home.report(heuristic, "contrary", "a");
  assert.deepEqual(statesAfterTwoDays(heuristic, later), ["committed", "forgotten"]);
  home.do({ type: "acknowledge", tx: heuristic });
  assert.deepEqual(statesAfterTwoDays(heuristic), ["forgotten"]);
});

test("a commit that was refused for a deadline too far ahead stays aborted", () => {
  const home = new TestLedger();
  const far = tx("1", 3 * DAY);
  assert.deepEqual(home.commit(far), { type: "aborted", reason: "foreign", by: "" });
  home.timeMs += 3 * DAY;
  assert.equal(home.commit(far).type, "aborted");
});

test("a decision is kept until its deadline, and younger ones are dropped meanwhile", () => {
  const home = new TestLedger();
  const txs = [tx("1", 3 * DAY), tx("2")];
  for (const each of txs) home.do({ type: "abort", tx: each });
  const keptAfterTwoDays = (): readonly boolean[] => {
    home.timeMs += 2 * DAY;
    home.do({ type: "unregister", name: "nothing" });
    return txs.map((each) => home.ledger.decision(each) !== undefined);
  };
  assert.deepEqual(keptAfterTwoDays(), [true, false]);
  assert.deepEqual(keptAfterTwoDays(), [false, false]);
});

test("a heuristic outcome stays until an administrator acknowledges it", () => {
  const home = new TestLedger();
  home.commit(tx("1"));
  home.report(tx("1"), "done", "a");
  assert.equal(home.do({ type: "acknowledge", tx: tx("1") }).type, "refused");
  home.report(tx("1"), "contrary", "b");
  assert.equal(home.ledger.unfinished.size, 1);
  home.do({ type: "acknowledge", tx: tx("1") });
  assert.equal(home.ledger.unfinished.size, 0);
});

test("the confirmed commits are the latest 10,000 by the time of their decisions", () => {
  const home = new TestLedger();
  const txs = Array.from({ length: 21_000 }, (_, index) => tx(String(index), 60_000));
  for (const each of txs) {
    home.timeMs++;
    home.commit(each);
  }
  const branches = txs.map((each) => ({ tx: each, participant: "a", state: "done" }) as const);
  home.do({ type: "report", branches: branches.toReversed() });
  assert.deepEqual(home.ledger.confirmedAt("a"), txs.slice(-10_000));
  assert.equal(home.ledger.latestConfirmedAt("a"), txs.at(-1));
  home.do({ type: "report", branches: [{ tx: txs.at(-1)!, participant: "a", state: "contrary" }] });
  assert.equal(home.ledger.latestConfirmedAt("a"), txs.at(-2), "the one before a lost commit");
});

test("a snapshot restores everything", () => {
  const home = new TestLedger();
  for (let i = 0; i < 5000; i++) home.commit(tx(String(i)), `key ${i}`);
  home.report(tx("7"), "done", "a", "b");
  const source = home.ledger.snapshot();
  // Later commands must not change the snapshot.
  const digest = home.ledger.digest();
  home.commit(tx("later"));
  const copy = new Ledger();
  copy.install(copied(source, copy.receive()));
  assert.deepEqual([copy.digest(), copy.unfinished.size, copy.name], [digest, 4999, "home"]);
  assert.deepEqual([...copy.participants], [...home.ledger.participants]);
  assert.deepEqual([copy.state(tx("7")), copy.state(tx("later"))], ["committed", "undecided"]);
  assert.equal(copy.committedWith("key 9"), tx("9"));
  assert.deepEqual(copy.confirmedAt("a"), [tx("7")]);
});

test("decisions share equal lists of branches, and a report changes only its own decision", () => {
  const home = new TestLedger();
  const branches = (random: string) => home.ledger.decision(tx(random))!.branches;
  for (const random of ["1", "2", "3"]) home.commit(tx(random));
  for (const random of ["1", "2"]) home.report(tx(random), "done", "a", "b");
  assert.equal(branches("1"), branches("2"));
  assert.deepEqual(
    ["1", "3"].map((random) => branches(random).map(({ state }) => state)),
    [
      ["done", "done"],
      ["pending", "pending"],
    ],
  );
});
