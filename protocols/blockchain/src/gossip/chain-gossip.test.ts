import assert from "node:assert/strict";
import { test } from "node:test";

import { type Context, decode, encode, MalformedInput, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { fakeCrypto } from "../fake-crypto.ts";
import { ChainGossip } from "./chain-gossip.ts";
import { gossipCodec, type GossipMessage, type GossipVocabulary } from "./messages.ts";

class Withholding extends ChainGossip {
  override onMessage(ctx: Context<GossipVocabulary>, from: NodeId, message: GossipMessage): void {
    if (message.type !== "want") super.onMessage(ctx, from, message);
  }
}

const NODES = Array.from({ length: 40 }, (_, i) => `n${i}`);
/** The nodes that are peers of each other. All other nodes join through the first of them. */
const MEMBERS = NODES.slice(0, 3);
const VALID = Uint8Array.of(1);

/**
 * Starts a simulated network.
 * @param withholding - One node in this many withholds transactions.
 */
function start(withholding = Infinity) {
  /** The receiver of each copy of a transaction. */
  const received: NodeId[] = [];
  const simulation: Simulation<GossipVocabulary, ChainGossip> = new Simulation({
    seed: 1,
    nodes: NODES,
    create: (node) => {
      const withholds = (NODES.indexOf(node) + 1) % withholding === 0;
      return new (withholds ? Withholding : ChainGossip)(fakeCrypto);
    },
    onOutput: (node, output) => {
      if (output.type !== "transactions") return;
      const { from, transactions } = output;
      for (const transaction of transactions) {
        received.push(node);
        if (transaction[0] === VALID[0]) simulation.request(node, { type: "spread", transaction, from });
      }
    },
  });
  for (const self of NODES) {
    const isMember = MEMBERS.includes(self);
    const peers = isMember ? MEMBERS.filter((node) => node !== self) : [];
    simulation.request(self, { type: "peers", peers });
    simulation.request(self, { type: "contacts", self, contacts: isMember ? [] : ["n0"] });
    simulation.runFor(100);
  }
  simulation.runFor(20_000);
  const spread = (node: NodeId, transaction: Uint8Array): readonly NodeId[] => {
    simulation.request(node, { type: "spread", transaction });
    simulation.runFor(5000);
    return received.splice(0).toSorted();
  };
  return { simulation, spread };
}

function allBut(node: NodeId): readonly NodeId[] {
  return NODES.filter((each) => each !== node).toSorted();
}

test("a transaction reaches each node once, and no node has more than six neighbours", () => {
  const { simulation, spread } = start();
  assert.deepEqual(spread("n17", VALID), allBut("n17"));
  for (const node of NODES) assert.ok(simulation.process(node)!.neighbours.all.length <= 6);
});

test("a pinned node stays a neighbour while the others are replaced", () => {
  const { simulation, spread } = start();
  simulation.request("n17", { type: "peers", peers: [], pinned: NODES.slice(20) });
  simulation.runFor(60_000);
  const reached = spread("n17", Uint8Array.of(0));
  assert.ok(NODES.slice(20).every((node) => reached.includes(node)));
});

test("a transaction reaches all nodes although a fifth of them announce and withhold it", () => {
  assert.deepEqual(start(5).spread("n17", VALID), allBut("n17"));
});

test("a transaction that pools refuse spreads no further, and is offered to them again later", () => {
  const { simulation, spread } = start();
  for (let i = 0; i < 2; i++) {
    const { all, contacts } = simulation.process("n17")!.neighbours;
    assert.deepEqual(spread("n17", Uint8Array.of(0)), [...new Set([...all, ...contacts])].toSorted());
    simulation.runFor(6000);
  }
});

test("the sides of a long partition become neighbours again", () => {
  const { simulation, spread } = start();
  simulation.partition(NODES.slice(0, 20));
  simulation.runFor(600_000);
  simulation.heal();
  simulation.runFor(60_000);
  assert.deepEqual(spread("n30", VALID), allBut("n30"));
});

test("the decoder rejects a node name of more than 300 bytes", () => {
  const sent = (node: string): GossipMessage => ({ type: "forwardJoin", node, ttl: 3 });
  assert.deepEqual(decode(gossipCodec, encode(gossipCodec, sent("a:1"))), sent("a:1"));
  const bytes = encode(gossipCodec, sent("a".repeat(301)));
  assert.throws(() => decode(gossipCodec, bytes), MalformedInput);
});

/** A node with the peers a and b. `deliver` returns what it sends in response, as that arrives at the other end. */
function alone() {
  const gossip = new ChainGossip(fakeCrypto);
  const sent: GossipMessage[] = [];
  const ignore = (): void => {};
  const sendEagerly = (_to: NodeId, message: GossipMessage) =>
    sent.push(decode(gossipCodec, encode(gossipCodec, message)));
  // The cast is safe because the tests cause no other effects.
  const ctx = {
    now: 0,
    choose: () => 0,
    sendEagerly,
    setTimer: ignore,
    replyEagerly: ignore,
    outputEagerly: ignore,
  } as unknown as Context<GossipVocabulary>;
  gossip.onRequest(ctx, 0, { type: "peers", peers: ["a", "b"] });
  const flush = (): readonly GossipMessage[] => (gossip.onIdle(ctx), sent.splice(0));
  const deliver = (from: NodeId, message: GossipMessage) => (gossip.onMessage(ctx, from, message), flush());
  const spread = (transaction: Uint8Array) => gossip.onRequest(ctx, 0, { type: "spread", transaction });
  return { gossip, ctx, deliver, spread, flush };
}

const ANNOUNCED: GossipMessage = { type: "announce", hashes: [fakeCrypto.hash(VALID)] };

test("a flood of announcements from one node does not crowd out other nodes' transactions", () => {
  const { deliver } = alone();
  for (let i = 0; i < 17; i++)
    deliver("a", { type: "announce", hashes: Array.from({ length: 4096 }, (_, j) => `${i} ${j}`) });
  assert.deepEqual(deliver("b", ANNOUNCED), [{ ...ANNOUNCED, type: "want" }]);
});

test("a transaction that the pool has not taken from one node is still fetched from another", () => {
  const { deliver } = alone();
  deliver("a", { type: "transactions", transactions: [VALID] });
  assert.equal(deliver("b", ANNOUNCED).length, 1);
});

test("repeated requests for the same transaction are rate-limited", () => {
  const { deliver, spread } = alone();
  const large = new Uint8Array(1 << 20);
  spread(large);
  deliver("a", { type: "want", hashes: [] });
  const want = { type: "want", hashes: [fakeCrypto.hash(large)] } as const;
  assert.equal(Array.from({ length: 100 }, () => deliver("a", want)).flat().length, 17);
  assert.equal(deliver("b", want).length, 1);
});

test("many small transactions are sent in messages that the decoder accepts", () => {
  const { spread, flush } = alone();
  for (let i = 0; i < 5000; i++) spread(Uint8Array.of(i >> 8, i));
  assert.equal(flush().length, 10);
});

test("a long shuffle is cut down before it is forwarded", () => {
  const { gossip, ctx, deliver } = alone();
  gossip.onRequest(ctx, 0, { type: "contacts", self: "self", contacts: [] });
  for (const node of ["a", "b"]) deliver(node, { type: "join" });
  const shuffle = { type: "shuffle", origin: "x", nodes: NODES, ttl: 3 } as const;
  assert.deepEqual(deliver("x", shuffle), [{ ...shuffle, nodes: NODES.slice(0, 7), ttl: 2 }]);
});

test("a follower announces its clients' transactions to a contact that is no longer its neighbour", () => {
  const { gossip, ctx, deliver, spread, flush } = alone();
  gossip.onRequest(ctx, 0, { type: "peers", peers: [] });
  gossip.onRequest(ctx, 0, { type: "contacts", self: "self", contacts: ["a"] });
  deliver("a", { type: "disconnect" });
  spread(VALID);
  assert.deepEqual(flush(), [ANNOUNCED]);
});
