/**
 * Sends one node the messages that a faulty validator or an unknown node would, and looks at what it keeps and does.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, MalformedInput } from "@quorate/kernel";

import { authorityGenesis, ProofOfAuthority } from "./authority/proof-of-authority.ts";
import type { Block } from "./block.ts";
import type { Ctx } from "./chain-node.ts";
import type { EngineOutput } from "./engine.ts";
import { fakeCrypto, fakeSigner } from "./fake-crypto.ts";
import { hashOf, stateHashOf } from "./hashing.ts";
import type { Message, Proposal } from "./messages.ts";
import type { StakeSeal, Vote } from "./seals.ts";
import { stakeGenesis } from "./stake/genesis.ts";
import { ProofOfStake } from "./stake/proof-of-stake.ts";
import { proposerOf } from "./stake/validators.ts";
import { signProposal, signVote } from "./stake/votes.ts";
import { messageCodec } from "./wire.ts";
import { ProofOfWork, workGenesis } from "./work/proof-of-work.ts";
import { BITCOIN } from "./work/targets.ts";

const NAMES = ["a", "b", "c", "d"];
const FIRST = { timestamp: 0, payload: new Uint8Array() };
const GENESIS = stakeGenesis(
  fakeCrypto,
  NAMES.map((address) => ({ address, power: 1 })),
  FIRST,
);
const CHAIN = hashOf(fakeCrypto, GENESIS);
const SEAL: StakeSeal = { type: "stake", updates: [], evidence: [], absent: [], vote: undefined };
const LONG = "x".repeat(257);

/** The validator d in the first round of the first height, in which it is a's turn. */
function victim() {
  const settings = { crypto: fakeCrypto, signer: fakeSigner("d"), genesis: GENESIS, peers: ["a", "b", "c"] };
  const engine = new ProofOfStake({ ...settings, proposalBytes: 2_000, batchBlocks: 4 });
  const [sent, outputs, banned]: [Message[], EngineOutput[], string[]] = [[], [], []];
  const ignore = (): void => {};
  const send = (_to: string, message: Message): void => void sent.push(message);
  const output = (value: EngineOutput): void => void outputs.push(value);
  const effects = {
    self: "d",
    now: 0,
    persist: () => 0,
    choose: () => 0,
    send,
    sendEagerly: send,
    output,
    outputEagerly: output,
  };
  const ignored = { reply: ignore, replyEagerly: ignore, setTimer: ignore, cancelTimer: ignore, checkpoint: ignore };
  const ctx: Ctx = { ...effects, ...ignored, note: (note) => void (note.type === "banned" && banned.push(note.peer)) };
  engine.onRequest(ctx, 0, { type: "clock", unixMs: 1_000_000 });
  engine.onTimer(ctx, "propose");
  const receive = (from: string, message: Message, times: number = 1): void => {
    for (let i = 0; i < times; i++) engine.onMessage(ctx, from, message);
  };
  const validated = () => outputs.flatMap((each) => (each.type === "validate" ? [each.hash] : []));
  return { engine, ctx, sent, banned, receive, validated };
}

function blockAfter(
  { tree: { head } }: ProofOfStake | ProofOfAuthority | ProofOfWork,
  fields: Partial<Block> = {},
): Block {
  const { height, timestamp } = head.block;
  const links = { parent: head.hash, height: height + 1, stateHash: stateHashOf(fakeCrypto, head.state) };
  const block = { ...GENESIS, ...links, timestamp: timestamp + 1, proposer: "a", seal: SEAL, ...fields };
  return { ...block, payloadHash: fakeCrypto.hash(block.payload) };
}

function proposing(block: Block, fields: Partial<Proposal> = {}): Message {
  const proposal = { height: block.height, round: 0, block, validRound: -1, ...fields };
  return { type: "proposal", proposal: signProposal(fakeCrypto, CHAIN, fakeSigner(block.proposer), proposal) };
}

function voteOf(voter: string, fields: Partial<Vote> = {}): Vote {
  return signVote(fakeCrypto, CHAIN, fakeSigner(voter), { kind: "prevote", height: 1, round: 0, hash: "", ...fields });
}

function committed(block: Block): Block {
  const precommit = { kind: "precommit", height: block.height, hash: hashOf(fakeCrypto, block) } as const;
  const signatures = ["a", "b", "c"].map((signer) => ({ signer, signature: voteOf(signer, precommit).signature }));
  return { ...block, proof: { round: 0, signatures } };
}

for (const height of [1, 2]) {
  test(`an oversized vote for height ${height} is not kept, and its sender is banned`, () => {
    const { engine, receive, banned } = victim();
    receive("a", { type: "votes", height, votes: [voteOf("a", { height, round: 1, hash: LONG })] }, 5);
    assert.deepEqual([engine.votes.by("a"), banned], [[], ["a"]]);
  });
}

test("a node keeps few votes for later rounds, and relays none for distant ones", () => {
  const { engine, ctx, receive, sent } = victim();
  receive("a", {
    type: "votes",
    height: 1,
    votes: Array.from({ length: 100 }, (_, i) => voteOf("a", { round: i + 1 })),
  });
  assert.equal(engine.votes.by("a").length, 8);
  engine.onTimer(ctx, "resend");
  assert.deepEqual(sent.at(-1), { type: "votes", height: 1, votes: [voteOf("a", { round: 1 })] });
});

const BAD_VOTES: Readonly<Record<string, readonly Vote[]>> = {
  "for another height than the message's": [voteOf("a", { height: 7 })],
  "in greater number than a correct node has": Array.from({ length: 129 }, () => voteOf("a")),
};
for (const [what, votes] of Object.entries(BAD_VOTES)) {
  test(`a peer that sends votes ${what} is banned`, () => {
    const { receive, banned } = victim();
    receive("a", { type: "votes", height: 1, votes }, 5);
    assert.deepEqual(banned, ["a"]);
  });
}

const MALFORMED: Readonly<Record<string, readonly [Partial<Block>, Partial<Proposal>?]>> = {
  "has signatures in its proof": [{ proof: { round: 0, signatures: [{ signer: "a", signature: "s" }] } }],
  "has a round in its proof": [{ proof: { round: 1, signatures: [] } }],
  "is too large": [{ payload: new Uint8Array(2_000) }],
  "was valid in round -2": [{}, { validRound: -2 }],
};
for (const [what, [fields, proposal]] of Object.entries(MALFORMED)) {
  test(`a proposal that ${what} is not executed, and its sender is banned`, () => {
    const { engine, receive, validated, banned } = victim();
    receive("a", proposing(blockAfter(engine, fields), proposal), 5);
    assert.deepEqual([validated(), banned], [[], ["a"]]);
  });
}

const twice = { first: voteOf("a", { height: 0 }), second: voteOf("a", { height: 0, hash: LONG }) };
const BAD_SEALS: Readonly<Record<string, Partial<StakeSeal>>> = {
  "names an outsider as absent": { absent: ["x"] },
  "names a validator as absent twice": { absent: ["b", "b"] },
  "has evidence with an oversized vote": { evidence: [twice] },
};
for (const [what, seal] of Object.entries(BAD_SEALS)) {
  test(`a proposal that ${what} is not executed, and its proposer gets no second try`, () => {
    const { engine, receive, validated } = victim();
    receive("a", proposing(blockAfter(engine, { seal: { ...SEAL, ...seal } })));
    receive("a", proposing(blockAfter(engine)));
    assert.deepEqual(validated(), []);
  });
}

test("a node that replaces the payload of another node's proposal is banned, and the proposer keeps its turn", () => {
  const { engine, receive, validated, banned } = victim();
  const block = blockAfter(engine);
  receive("b", proposing({ ...block, payload: Uint8Array.of(1) }), 5);
  receive("a", proposing(block));
  assert.deepEqual([validated(), banned], [[hashOf(fakeCrypto, block)], ["b"]]);
});

test("a validator whose clock is ahead, or that has another list of validators, is not banned", () => {
  const { engine, receive, validated, banned } = victim();
  receive("a", proposing(blockAfter(engine, { timestamp: 2_000 })), 5);
  receive("b", proposing(blockAfter(engine, { proposer: "b" })), 5);
  receive("b", { type: "votes", height: 1, votes: [voteOf("x")] }, 5);
  assert.deepEqual([validated(), banned], [[], []]);
});

test("the block of a later round is executed only when that round begins", () => {
  const { engine, receive, validated } = victim();
  const block = blockAfter(engine, { proposer: proposerOf(engine.tree.head.state.validators, 1) });
  receive("b", proposing(block, { round: 1 }));
  assert.deepEqual(validated(), []);
  receive("a", { type: "votes", height: 1, votes: ["a", "b"].map((voter) => voteOf(voter, { round: 1 })) });
  assert.deepEqual(validated(), [hashOf(fakeCrypto, block)]);
});

test("a node catches up only to the blocks that it has verified, whatever height an unknown node claims", () => {
  const { engine, receive } = victim();
  receive("unknown", { type: "status", head: { hash: "h", height: 1_000_000 } });
  receive("unknown", { type: "blocks", blocks: [GENESIS], height: 1_000_000 });
  assert.equal(engine.catchUp, undefined);
  receive("unknown", { type: "status", head: { hash: "h", height: 1_000_000 } });
  receive("unknown", { type: "blocks", blocks: [committed(blockAfter(engine))], height: 1_000_000 });
  assert.deepEqual(engine.catchUp, { from: 0, to: 1 });
});

test("requests for blocks are rate-limited for each node, and all unknown nodes share one limit", () => {
  const { engine, ctx, receive, sent } = victim();
  const block = committed(blockAfter(engine));
  receive("a", { type: "block", block });
  engine.onRequest(ctx, 0, { type: "verdict", hash: hashOf(fakeCrypto, block), isValid: true });
  const answers = () => sent.splice(0).filter(({ type }) => type === "blocks").length;
  for (let i = 0; i < 1_000; i++) receive(`unknown${i}`, { type: "fetch", from: 1 });
  assert.equal(answers(), 129);
  receive("a", { type: "fetch", from: 1 }, 1_000);
  assert.equal(answers(), 129);
  receive("b", { type: "fetch", from: 1 });
  assert.equal(answers(), 1);
  engine.onTimer({ ...ctx, now: 1_000 }, "status");
  assert.equal(answers(), 1, "the peer's last request is answered later");
});

test("under proof of authority and of work, nobody can add to a block's proof", () => {
  const common = { crypto: fakeCrypto, peers: [] };
  const authority = new ProofOfAuthority({ ...common, genesis: authorityGenesis(fakeCrypto, ["a"], FIRST) });
  const signatures = [{ signer: "a", signature: fakeSigner("a").sign("h") }];
  const isSigned = (round: number) => {
    return authority.rules.isProven(
      authority.tree.head.state,
      blockAfter(authority, { proof: { round, signatures } }),
      "h",
    );
  };
  assert.deepEqual([isSigned(0), isSigned(1)], [true, false]);
  const seal = { type: "authority", vote: { candidate: LONG, authorize: true }, signers: [] } as const;
  const voting = blockAfter(authority, { timestamp: 100, seal });
  assert.equal(
    authority.rules.next(authority.tree.head.state, voting),
    "blockchain-B1: the candidate's address is too long",
  );

  const genesis = workGenesis(fakeCrypto, BITCOIN.limitBits, FIRST);
  const work = new ProofOfWork({ ...common, genesis, work: () => 0n, difficulty: BITCOIN });
  const isMined = (block: Block) => work.rules.isProven(work.tree.head.state, block, "h");
  assert.deepEqual([isMined(genesis), isMined({ ...genesis, proof: { round: 0, signatures } })], [true, false]);
});

test("the decoder refuses long texts, too many items and padded numbers", () => {
  const votes = (all: readonly Vote[]) => encode(messageCodec, { type: "votes", height: 1, votes: all });
  const vote = voteOf("a");
  assert.throws(() => decode(messageCodec, votes([{ ...vote, hash: LONG }])), MalformedInput);
  assert.throws(() => decode(messageCodec, votes(Array.from({ length: 65_537 }, () => vote))), MalformedInput);
  assert.deepEqual(decode(messageCodec, Uint8Array.of(3, 1)), { type: "fetch", from: 1 });
  assert.throws(() => decode(messageCodec, Uint8Array.of(3, 0x81, 0)), MalformedInput);
});

test("an engine refuses a signer whose signatures no other node would accept", () => {
  const signer = { address: "a", sign: () => LONG };
  assert.throws(() => new ProofOfStake({ crypto: fakeCrypto, signer, genesis: GENESIS, peers: [] }), /at most 256/);
});

test("a block that is dated ahead delays the next one by one period, however often the clock is set", () => {
  const { engine, ctx, receive, validated } = victim();
  receive("a", { type: "block", block: committed(blockAfter(engine, { timestamp: 1_010 })) });
  engine.onRequest(ctx, 0, { type: "verdict", hash: validated()[0]!, isValid: true });
  const timers: unknown[] = [];
  const later: Ctx = { ...ctx, now: 600, setTimer: (name, ms) => void timers.push([name, ms]) };
  engine.onRequest(later, 0, { type: "clock", unixMs: 1_000_600 });
  assert.deepEqual(timers, [["propose", 400]]);
});

test("a follower whose neighbours are all silent gets its blocks from a contact", () => {
  const { engine, ctx, receive, validated, sent } = victim();
  receive("a", { type: "block", block: committed(blockAfter(engine)) });
  engine.onRequest(ctx, 0, { type: "verdict", hash: validated()[0]!, isValid: true });
  const follower = new ProofOfStake({ crypto: fakeCrypto, genesis: GENESIS, peers: [] });
  const send = (to: string, message: Message): void => void (to === "d" && receive("follower", message));
  const own: Ctx = { ...ctx, send, sendEagerly: send };
  follower.onRequest(own, 0, { type: "clock", unixMs: 1_000_000 });
  follower.onRequest(own, 0, { type: "neighbours", neighbours: ["x", "y"], contacts: ["d"] });
  sent.length = 0;
  follower.onTimer(own, "status");
  for (const message of sent) follower.onMessage(own, "d", message);
  assert.notEqual(follower.tree.get(engine.head.hash), undefined);
});

test("a node fetches no blocks before it knows the time", () => {
  const { ctx, sent } = victim();
  const follower = new ProofOfStake({ crypto: fakeCrypto, genesis: GENESIS, peers: [] });
  follower.onMessage(ctx, "a", { type: "status", head: { hash: "h", height: 9 } });
  assert.deepEqual(sent, []);
});
