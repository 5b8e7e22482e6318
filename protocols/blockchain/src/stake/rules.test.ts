/** Validators: the order in which they propose, changes of their power, punishment and absence. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Header } from "../block.ts";
import { fakeCrypto, fakeSigner } from "../fake-crypto.ts";
import type { StakeSeal, Vote } from "../seals.ts";
import { StakeRules } from "./rules.ts";
import type { StakeState } from "../state.ts";
import { proposerOf, rotate, withUpdates } from "./validators.ts";
import { signVote } from "./votes.ts";

const CHAIN = "chain";
const CONFIG = {
  crypto: fakeCrypto,
  chain: CHAIN,
  hasStakes: true,
  transitions: [],
  epochBlocks: 100,
  evidenceBlocks: 10,
  downtimeBlocks: 2,
};
const rules = new StakeRules(CONFIG);

function headerOf(height: number, proposer: string, seal: Partial<StakeSeal>): Header {
  return {
    parent: "",
    height,
    timestamp: height,
    proposer,
    payloadHash: "",
    stateHash: "",
    seal: { type: "stake", updates: [], evidence: [], absent: [], vote: undefined, ...seal },
    proof: { round: 0, signatures: [] },
  };
}

const FOUR = ["a", "b", "c", "d"].map((address) => ({ address, power: 1 }));
const START = rules.initial(headerOf(0, "", { updates: FOUR }));

/**
 * Applies one block proposed by `a` for each seal. Returns the resulting validators, or the rule that a block breaks.
 */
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
  let validators = withUpdates(
    [],
    [
      { address: "p1", power: 1 },
      { address: "p2", power: 3 },
    ],
  );
  const order: string[] = [];
  for (let i = 0; i < 8; i++) {
    const turn = rotate(validators);
    order.push(turn.proposer);
    validators = turn.validators;
  }
  assert.deepEqual(order, ["p2", "p1", "p2", "p2", "p2", "p1", "p2", "p2"]);
  assert.deepEqual(
    [0, 1, 2, 3].map((round) => proposerOf(validators, round)),
    order.slice(0, 4),
  );
});

test("a new validator starts with a low proposer priority", () => {
  const validators = withUpdates(withUpdates([], FOUR), [{ address: "e", power: 1 }]);
  assert.equal(validators.find(({ address }) => address === "e")!.priority, -5);
});

/** A block's proposer and seal. */
type Step = readonly [proposer: string, seal: Partial<StakeSeal>];

/** Applies blocks to a chain whose validators a to d have this power each. Returns the last state, or a broken rule. */
function after(hasStakes: boolean, power: number, steps: readonly Step[]): StakeState | string {
  const own = new StakeRules({ ...CONFIG, hasStakes });
  const updates = FOUR.map(({ address }) => ({ address, power }));
  let state = own.initial(headerOf(0, "", { updates }));
  for (const [proposer, seal] of steps) {
    const next = own.next(state, headerOf(state.height + 1, proposer, seal));
    if (typeof next === "string") return next;
    state = next;
  }
  return state;
}

function powersOf(state: StakeState | string): string {
  if (typeof state === "string") return state;
  return state.validators.map(({ address, power }) => `${address}${power}`).join(" ");
}

const staked = (...steps: readonly Step[]) => powersOf(after(true, 10, steps));
const unstaked = (...steps: readonly Step[]) => powersOf(after(false, 1, steps));
const stakes = (address: string, power: number): Step => ["a", { updates: [{ address, power }] }];

/** One block by each of the voters, whose names are single letters. */
function votes(voters: string, candidate: string, authorize: boolean): readonly Step[] {
  return Array.from(voters, (voter) => [voter, { vote: { candidate, authorize } }]);
}

test("the powers of validators change with the header", () => {
  assert.equal(staked(stakes("b", 0), stakes("c", 5)), "a10 c5 d10");
});

test("deposits give no power to accounts that were not admitted, however many there are", () => {
  const many = Array.from({ length: 90 }, (_, i) => stakes(`x${i}`, 1));
  assert.equal(staked(stakes("e", 1_000), ...many), "a10 b10 c10 d10");
  assert.equal(staked(...votes("ab", "e", true), stakes("e", 7)), "a10 b10 c10 d10");
  assert.equal(staked(...votes("abc", "e", true)), "a10 b10 c10 d10");
  assert.equal(staked(...votes("abc", "e", true), stakes("e", 7)), "a10 b10 c10 d10 e7");
});

test("after any deposit, the other validators are still a quorum", () => {
  assert.equal(staked(...votes("abc", "e", true), stakes("e", 1_000)), "a10 b10 c10 d10 e19");
  assert.equal(staked(stakes("d", 1_000), stakes("d", 2_000)), "a10 b10 c10 d14");
});

test("a validator that was voted out cannot return by a deposit", () => {
  assert.equal(staked(...votes("abc", "d", false), stakes("d", 10)), "a10 b10 c10");
});

test("votes on validators are weighted by power", () => {
  const small = [stakes("b", 1), stakes("c", 1), stakes("d", 1)];
  assert.equal(staked(...small, ...votes("bcd", "a", false)), "a10 b1 c1 d1");
  assert.equal(staked(...small, ...votes("a", "b", false)), "a10 c1 d1");
});

test("without stakes, a majority of the validators adds and removes others", () => {
  assert.equal(unstaked(...votes("abc", "e", true)), "a1 b1 c1 d1 e1");
  assert.equal(unstaked(...votes("abc", "d", false)), "a1 b1 c1");
  assert.equal(unstaked(...votes("aabb", "e", true)), "a1 b1 c1 d1", "each counts once");
  assert.match(unstaked(...votes("abcd", "d", false)), /stake-R1/);
});

test("without stakes, nothing but votes changes the validators", () => {
  assert.equal(unstaked(stakes("e", 1), stakes("b", 0)), "a1 b1 c1 d1");
  assert.match(unstaked(["a", { absent: ["d"] }]), /stake-R7/);
});

test("a ballot ends when it is withdrawn, when its voter is removed, and with the epoch", () => {
  const [two, third] = [votes("ab", "e", true), votes("c", "e", true)];
  assert.equal(unstaked(...two, ...votes("a", "e", false), ...third), "a1 b1 c1 d1");
  assert.equal(unstaked(...votes("d", "e", true), ...votes("abc", "d", false), ...third), "a1 b1 c1");
  const epoch = Array.from({ length: 100 }, (): Step => ["a", {}]);
  assert.equal(unstaked(...two, ...epoch, ...third), "a1 b1 c1 d1");
});

test("ballots that become a majority when a validator leaves take effect in the next block", () => {
  const steps = [...votes("ab", "e", true), ...votes("abc", "d", false)];
  assert.equal(unstaked(...steps, ["a", {}]), "a1 b1 c1 e1");
});

test("the last validator cannot be removed", () => {
  const alone = [...votes("abc", "d", false), ...votes("ab", "c", false), ...votes("ab", "b", false)];
  assert.equal(unstaked(...alone, ...votes("a", "a", false)), "a1");
});

test("a faulty validator cannot pile up ballots", () => {
  const steps = Array.from({ length: 90 }, (_, i) => votes("d", `x${i}`, true)).flat();
  assert.equal((after(false, 1, steps) as StakeState).ballots.length, 16);
  assert.match(unstaked(...votes("d", "x".repeat(1_000), true)), /stake-R5/);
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

test("invalid evidence against a validator is rejected", () => {
  for (const [first, second] of [
    [voteOf("b", "x"), voteOf("b", "x")],
    [voteOf("b", "x"), voteOf("b", "y", 1)],
    [voteOf("b", "x"), voteOf("c", "y")],
    [voteOf("b", "x"), { ...voteOf("c", "y"), voter: "b" }],
    [voteOf("unknown", "x"), voteOf("unknown", "y")],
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

test("evidence counts only if it is signed for the restart that applied at its height", () => {
  const restarted = (restart: string) => new StakeRules({ ...CONFIG, transitions: [{ height: 2, restart }] });
  const current = restarted("second");
  const isAccepted = (chain: string, height: number): boolean => {
    const vote = (hash: string) =>
      signVote(fakeCrypto, chain, fakeSigner("b"), { kind: "prevote", height, round: 0, hash });
    const evidence = [{ first: vote("x"), second: vote("y") }];
    return typeof current.next({ ...START, height: 2 }, headerOf(3, "a", { evidence })) !== "string";
  };
  assert.ok(isAccepted(CHAIN, 1), "a double vote from before the restart");
  assert.ok(isAccepted(current.chainNameAt(2), 2), "a double vote after the restart");
  assert.ok(!isAccepted(CHAIN, 2), "votes for undone blocks");
  assert.ok(!isAccepted(restarted("first").chainNameAt(2), 2), "votes from an earlier restart at the same height");
});

test("a restart from an earlier backup also changes the chain's name at the heights after a later restart", () => {
  const undone = { height: 5, restart: "first" };
  const nameWith = (...transitions: readonly (typeof undone)[]) =>
    new StakeRules({ ...CONFIG, transitions }).chainNameAt(5);
  assert.notEqual(nameWith({ height: 3, restart: "second" }, undone), nameWith(undone));
});

test("a validator whose votes always come too late is not jailed as long as it proposes", () => {
  const stateAfter = (...proposers: readonly string[]) => {
    let state = START;
    for (const proposer of proposers) {
      const next = rules.next(state, headerOf(state.height + 1, proposer, { absent: ["d"] }));
      state = typeof next === "string" ? assert.fail(next) : next;
    }
    return state;
  };
  assert.deepEqual([stateAfter("a", "d", "a").validators.length, stateAfter("a", "b").validators.length], [4, 3]);
});
