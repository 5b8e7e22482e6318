import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, MalformedInput, Random } from "@quorate/kernel";
import { testSamples } from "@quorate/testkit/samples";
import { storedJson } from "@quorate/testkit/stored-files";

import { parseTxId, txId } from "./tx-id.ts";
import type { Message, Record } from "./messages.ts";
import { messageCodec, recordCodec } from "./wire.ts";

const tx = "c.1.42";
const ballot = { round: 1, incarnation: 2, leader: "a" };

const MESSAGES: readonly Message[] = [
  { type: "prepare", tx, participants: ["a", "b"], floor: 7 },
  { type: "vote", tx, vote: "yes" },
  { type: "decide", tx, outcome: "aborted" },
  { type: "ack", tx },
  { type: "inquire", tx },
  { type: "preCommit", tx },
  { type: "preAbort", tx },
  { type: "state", tx, state: "preCommitted" },
  { type: "phase1a", tx, participants: ["a", "b"], ballot },
  { type: "phase1b", tx, ballot, accepted: { ballot, prepared: ["a"] } },
  { type: "phase2a", tx, participants: ["a", "b"], floor: 7, ballot, prepared: ["a"] },
  { type: "phase2b", tx, ballot, prepared: [] },
  { type: "probe", tx, incarnation: 2 },
];

const RECORDS: readonly Record[] = [
  { type: "incarnation", incarnation: 3 },
  { type: "prepared", tx, participants: ["a", "b"] },
  { type: "decided", tx, outcome: "committed", participants: ["a", "b"] },
  { type: "ended", tx, fate: "readOnly" },
  { type: "acknowledged", tx },
  { type: "memory", coordinator: "c", incarnation: 2, floor: 9 },
  { type: "collecting", tx, participants: ["a"] },
  { type: "refused", tx },
  { type: "phaseTwo", tx, participants: ["a", "b"] },
  { type: "pending", tx, state: "preAborted" },
  { type: "promised", tx, participants: ["a", "b"], ballot },
  { type: "accepted", tx, participants: ["a", "b"], floor: 3, ballot, prepared: ["a"] },
];

test("messages and records have these encodings, and are decoded to themselves", () => {
  for (const message of MESSAGES) {
    assert.deepEqual(decode(messageCodec, encode(messageCodec, message)), message);
  }
  for (const record of RECORDS) {
    assert.deepEqual(decode(recordCodec, encode(recordCodec, record)), record);
  }
  assert.deepEqual([...encode(messageCodec, MESSAGES[1]!)], [2, 6, 99, 46, 49, 46, 52, 50, 0]);
});

test("malformed bytes are rejected", () => {
  const random = new Random(1);
  for (let round = 0; round < 2_000; round++) {
    const bytes = Uint8Array.from({ length: random.below(20) }, () => random.below(256));
    try {
      decode(messageCodec, bytes);
    } catch (error) {
      assert.ok(error instanceof MalformedInput);
    }
  }
});

test("a transaction's name contains its coordinator, also if that has dots", () => {
  const name = { coordinator: "eu.west.1", incarnation: 2, sequence: 30 };
  assert.deepEqual(parseTxId(txId(name)), name);
  for (const wrong of ["", "c", "c.1", ".1.2", "c.1.x", "c.-1.2", `c.1.${"9".repeat(16)}`]) {
    assert.equal(parseTxId(wrong), undefined, wrong);
  }
});

testSamples("records of atomic commit", recordCodec);

// The search of `testSamples` cannot guess the name of a transaction, which every message has.
test("messages are encoded as in the stored samples", async () => {
  const votes = (["no", "readOnly"] as const).map((vote): Message => ({ type: "vote", tx, vote }));
  const samples = [...MESSAGES, ...votes].map((message) => ({
    message,
    bytes: encode(messageCodec, message).join(" "),
  }));
  assert.deepEqual(await storedJson("messages-of-atomic-commit", () => samples), samples);
});
