/** All messages and records of the chains of each engine survive their encoding. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Codec, decode, encode, MalformedInput } from "@quorate/kernel";

import { authorityGenesis } from "./authority/proof-of-authority.ts";
import type { Block } from "./block.ts";
import { fakeCrypto } from "./fake-crypto.ts";
import type { Message, Record } from "./messages.ts";
import type { ConsensusState } from "./state.ts";
import type { Seal, Vote } from "./seals.ts";
import { messageCodec, recordCodec } from "./wire.ts";

const VOTE: Vote = { kind: "prevote", height: 7, round: 2, hash: "h", voter: "a", signature: "s" };
const VALIDATORS = [{ address: "a", power: 5 }];

const SEALS: readonly Seal[] = [
  { type: "authority", vote: undefined, signers: ["a", "b"] },
  { type: "authority", vote: { candidate: "c", authorize: true }, signers: [] },
  {
    type: "stake",
    updates: VALIDATORS,
    evidence: [{ first: VOTE, second: VOTE }],
    absent: ["b"],
    vote: { candidate: "c", authorize: true },
  },
  { type: "work", bits: 0x1d00ffff, nonce: 2 ** 50 },
];

const STATES: readonly ConsensusState[] = [
  {
    type: "authority",
    weight: 9,
    timestamp: 1_700_000_000,
    signers: ["a"],
    recent: ["a"],
    ballots: [{ voter: "a", candidate: "b", authorize: false }],
  },
  {
    type: "stake",
    height: 3,
    validators: [{ address: "a", power: 5, priority: -7, missed: 1 }],
    admitted: ["a", "b"],
    ballots: [{ voter: "a", candidate: "b", authorize: false }],
    expelled: ["x"],
    departed: [{ address: "y", height: 2 }],
  },
  { type: "work", work: 2n ** 90n, height: 3, bits: 0x1d00ffff, periodFrom: 1, recent: [1, 2] },
];

const FIRST = authorityGenesis(fakeCrypto, ["a"], { timestamp: 1, payload: Uint8Array.of(1, 2) });
const PROOF = { round: 1, signatures: [{ signer: "a", signature: "s" }] };
const BLOCKS = SEALS.map((seal): Block => Object.assign({}, FIRST, { seal, proof: PROOF }));
const PROPOSAL = { height: 7, round: 2, block: BLOCKS[2]!, validRound: -1, signature: "s" };

const MESSAGES: readonly Message[] = [
  { type: "wanted", height: 8 },
  ...BLOCKS.map((block): Message => ({ type: "block", block })),
  { type: "status", head: { hash: "h", height: 7 } },
  { type: "fetch", from: 7 },
  { type: "blocks", blocks: BLOCKS, height: 7 },
  { type: "proposal", proposal: PROPOSAL },
  { type: "votes", height: 7, votes: [VOTE] },
];

const RECORDS: readonly Record[] = [
  ...STATES.map((state): Record => ({ type: "root", block: FIRST, updates: VALIDATORS, state })),
  { type: "block", block: FIRST, updates: [] },
  { type: "archived", hash: "h" },
  { type: "vote", vote: VOTE },
  { type: "lock", block: FIRST, votes: [VOTE] },
  { type: "proposal", proposal: PROPOSAL },
];

function check<T>(codec: Codec<T>, values: readonly T[]): void {
  for (const value of values) {
    const bytes = encode(codec, value);
    assert.deepEqual(decode(codec, bytes), value);
    for (let length = 0; length < bytes.length; length++) {
      assert.throws(() => decode(codec, bytes.subarray(0, length)), MalformedInput);
    }
  }
}

test("every message is decoded as it was encoded, and a truncated one is rejected", () => {
  check(messageCodec, MESSAGES);
});

test("every record is decoded as it was encoded, and a truncated one is rejected", () => {
  check(recordCodec, RECORDS);
});
