/** Validators: the order in which they propose, changes of their power, punishment and absence. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Header } from "../block.ts";
import { fakeCrypto, fakeSigner } from "../fake-crypto.ts";
import type { StakeSeal, Vote } from "../seals.ts";
import { StakeRules } from "./rules.ts";
import type { StakeState } from "../state.ts";
import { proposerOf, rotate, updated } from "./validators.ts";
import { signVote } from "./votes.ts";

const CHAIN = "chain";
const rules = new StakeRules({
  crypto: fakeCrypto,
  chain: CHAIN,
  evidenceBlocks: 10,
  downtimeBlocks: 2,
});

function headerOf(height: number, proposer: string, seal: Partial<StakeSeal>): Header {
  return {
    parent: "",
    height,
    timestamp: height,
    proposer,
    payloadHash: "",
    stateHash: "",
    seal: { type: "stake", updates: [], evidence: [], absent: [], ...seal },
    proof: { round: 0, signatures: [] },
  };
}

const FOUR = ["a", "b", "c", "d"].map((address) => ({ address, power: 1 }));
const START = rules.initial(headerOf(0, "", { updates: FOUR }));

/** Applies one block proposed by `a` for each seal. Returns the resulting validators, or the rule that a block breaks. */
function follow(...seals: readonly Partial<StakeSeal>[]): string {
  let state: StakeState = START;
  for (const seal of seals) {
    const next = rules.next(state, headerOf(state.height + 1, "a", seal));
    if (typeof next === "string") return next;
    state = next;
  }
  return state.validators.map(({ address, power }) => `${address}${power}`).join(" ");
}

test("validators propose in proportion to their power, as in CometBFT's specification", () => {
  let seats = updated(
    [],
    [
      { address: "p1", power: 1 },
      { address: "p2", power: 3 },
    ],
  );
  const order: string[] = [];
  for (let i = 0; i < 8; i++) {
    const turn = rotate(seats);
    order.push(turn.proposer);
    seats = turn.seats;
  }
  assert.deepEqual(order, ["p2", "p1", "p2", "p2", "p2", "p1", "p2", "p2"]);
  assert.deepEqual(
    [0, 1, 2, 3].map((round) => proposerOf(seats, round)),
    order.slice(0, 4),
  );
});

test("a newcomer waits before it proposes", () => {
  const seats = updated(updated([], FOUR), [{ address: "e", power: 1 }]);
  assert.equal(seats.find(({ address }) => address === "e")!.priority, -5);
});

test("the powers of validators change with the header", () => {
  const updates = [
    { address: "b", power: 0 },
    { address: "c", power: 5 },
    { address: "e", power: 2 },
  ];
  assert.equal(follow({ updates }), "a1 c5 d1 e2");
});

const voteOf = (voter: string, hash: string, round = 0): Vote =>
  signVote(fakeCrypto, CHAIN, fakeSigner(voter), { kind: "prevote", height: 1, round, hash });

test("a validator that has voted twice is expelled for good", () => {
  const evidence = [{ first: voteOf("b", "x"), second: voteOf("b", "y") }];
  assert.equal(follow({}, { evidence }), "a1 c1 d1");
  assert.equal(follow({}, { evidence }, { updates: [{ address: "b", power: 9 }] }), "a1 c1 d1");
  assert.match(follow({}, { evidence }, { evidence }), /stake-R4/, "only once");
});

test("a validator that has left can be punished for as long as the others", () => {
  const evidence = [{ first: voteOf("b", "x"), second: voteOf("b", "y") }];
  const [leaves, returns] = [0, 1].map((power) => ({ updates: [{ address: "b", power }] }));
  const idle = (count: number) => Array.from({ length: count }, () => ({}));
  assert.equal(follow(leaves!, { evidence }, returns!), "a1 c1 d1");
  assert.equal(follow(leaves!, ...idle(9), { evidence }, returns!), "a1 c1 d1");
  assert.match(follow(leaves!, ...idle(10), { evidence }), /stake-R4/);
  assert.match(follow(leaves!, { evidence }, { evidence }), /stake-R4/, "only once");
  assert.match(follow(leaves!, returns!, { evidence }, { evidence }), /stake-R4/, "only once");
});

test("no correct validator can be accused", () => {
  for (const [first, second] of [
    [voteOf("b", "x"), voteOf("b", "x")],
    [voteOf("b", "x"), voteOf("b", "y", 1)],
    [voteOf("b", "x"), voteOf("c", "y")],
    [voteOf("b", "x"), { ...voteOf("c", "y"), voter: "b" }],
    [voteOf("stranger", "x"), voteOf("stranger", "y")],
  ] as const) {
    assert.match(follow({}, { evidence: [{ first, second }] }), /stake-R4/);
  }
});

test("a validator that is absent from several blocks in a row is jailed, and may return", () => {
  const absent = ["d"];
  assert.equal(follow({ absent }, {}, { absent }), "a1 b1 c1 d1");
  assert.equal(follow({ absent }, { absent }), "a1 b1 c1");
  const updates = [{ address: "d", power: 1 }];
  assert.equal(follow({ absent }, { absent }, { updates }), "a1 b1 c1 d1");
  assert.match(follow({ absent: ["c", "d"] }), /stake-R3/, "a third cannot be absent");
});
