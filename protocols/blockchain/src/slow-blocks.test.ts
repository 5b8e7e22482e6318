/** Blocks that take much longer to execute than the period and the timeouts. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { authorityGenesis, ProofOfAuthority } from "./authority/proof-of-authority.ts";
import type { Engine, EngineRequest, EngineVocabulary } from "./engine.ts";
import { fakeCrypto as crypto, fakeSigner } from "./fake-crypto.ts";
import { stakeGenesis } from "./stake/genesis.ts";
import { ProofOfStake } from "./stake/proof-of-stake.ts";
import type { Transition } from "./stake/transitions.ts";

const NODES = ["a", "b", "c", "d"];
const FIRST = { timestamp: 0, payload: new Uint8Array() };
const SLOW_MS = 20_000;

function configOf(self: string) {
  return { crypto, signer: fakeSigner(self), peers: NODES.filter((node) => node !== self) };
}

function signer(self: string): Engine {
  const genesis = authorityGenesis(crypto, NODES, FIRST);
  return new ProofOfAuthority({ ...configOf(self), genesis });
}

function validatorWith(transitions: readonly Transition[], self: string): Engine {
  const powers = NODES.map((address) => ({ address, power: 1 }));
  return new ProofOfStake({ ...configOf(self), transitions, genesis: stakeGenesis(crypto, powers, FIRST) });
}

const validator = (self: string): Engine => validatorWith([], self);

/**
 * Runs a chain whose first block is slow to execute. Returns the nodes that proposed a first block, and the lowest head
 * among the nodes.
 */
function run(create: (self: string) => Engine, slowMs: (node: string) => number, down?: string) {
  const proposers: string[] = [];
  const ask = (node: string, request: EngineRequest) => simulation.request(node, request, () => {});
  const simulation = new Simulation<EngineVocabulary, Engine>({
    seed: 1,
    nodes: NODES,
    create,
    onNote: (node, note) => {
      if (note.type === "proposed" && note.height === 1) proposers.push(node);
    },
    onOutput: (node, output) => {
      if (output.type === "build") {
        const { parent, timestamp, height } = output;
        answer(node, height === 1, { type: "built", parent, timestamp, payload: FIRST.payload });
      } else if (output.type === "validate") {
        const { hash, block } = output;
        // The execution layer caches results, so only a block that it has not built or executed before is slow.
        const isNew = block.proposer !== node && !executed.has(node + hash);
        executed.add(node + hash);
        answer(node, isNew && block.height === 1, { type: "verdict", hash, isValid: true });
      }
    },
  });
  const executed = new Set<string>();
  let due: readonly { atMs: number; node: string; request: EngineRequest }[] = [];
  const answer = (node: string, isSlow: boolean, request: EngineRequest): void => {
    if (isSlow) due = [...due, { atMs: simulation.now + slowMs(node), node, request }];
    else ask(node, request);
  };
  const running = NODES.filter((node) => node !== down);
  if (down !== undefined) simulation.crash(down);
  for (const node of running) ask(node, { type: "clock", unixMs: 0 });
  while (simulation.now < 4 * SLOW_MS) {
    simulation.runFor(100);
    const ready = due.filter(({ atMs }) => atMs <= simulation.now);
    due = due.filter((each) => !ready.includes(each));
    for (const { node, request } of ready) ask(node, request);
  }
  const height = Math.min(...running.map((node) => simulation.process(node)!.head.height));
  return { proposers, height };
}

test("validators decide on a slow block in its first round", () => {
  const { proposers, height } = run(validator, () => SLOW_MS);
  assert.deepEqual(proposers, ["a"]);
  assert.ok(height > 10);
});

test("the next validator proposes a slow block if the first is down", () => {
  const { proposers, height } = run(validator, () => SLOW_MS, "a");
  assert.deepEqual(proposers, ["b"]);
  assert.ok(height > 1);
});

test("a transition changes how long validators wait for a proposer", () => {
  const patientFrom = (height: number) => (self: string) => validatorWith([{ height, proposeMs: 5 * SLOW_MS }], self);
  assert.deepEqual(
    [1, 2].map((height) => run(patientFrom(height), () => 0, "a").proposers),
    [[], ["b"]],
  );
});

test("faster out-of-turn signers do not compete with the in-turn signer's slow block", () => {
  const { proposers, height } = run(signer, (node) => (node === "b" ? 1.3 : 1) * SLOW_MS);
  assert.deepEqual(proposers, ["b"]);
  assert.ok(height > 10);
});

test("another signer proposes a slow block if the one in turn is down", () => {
  assert.ok(run(signer, () => SLOW_MS, "b").height > 1);
});

/**
 * Runs validators for ten minutes, of which `slow` propose blocks that take the others a minute. Each node executes one
 * block at a time. Returns the lowest head.
 */
function heightWith(slow: readonly string[], { isValid = true, down = "" } = {}): number {
  const ask = (node: string, request: EngineRequest) => simulation.request(node, request, () => {});
  const queues = new Map(NODES.map((node) => [node, [] as { atMs: number; request: EngineRequest }[]]));
  const executed = new Set<string>();
  const simulation = new Simulation<EngineVocabulary, Engine>({
    seed: 1,
    nodes: NODES,
    create: validator,
    onOutput: (node, output) => {
      const queue = queues.get(node)!;
      const answer = (ms: number, request: EngineRequest): void => {
        queue.push({ atMs: (queue.at(-1)?.atMs ?? simulation.now) + ms, request });
      };
      if (output.type === "build") answer(0, { ...output, type: "built", payload: FIRST.payload });
      if (output.type !== "validate") return;
      const { hash, block, limitMs } = output;
      const isSlow = slow.includes(block.proposer) && block.proposer !== node && !executed.has(node + hash);
      if (isSlow && limitMs !== undefined) return answer(limitMs, { type: "late", hash });
      executed.add(node + hash);
      answer(isSlow ? 60_000 : 0, { type: "verdict", hash, isValid: isValid || !isSlow });
    },
  });
  const running = NODES.filter((node) => node !== down);
  if (down !== "") simulation.crash(down);
  for (const node of running) ask(node, { type: "clock", unixMs: 0 });
  while (simulation.now < 600_000) {
    simulation.runFor(100);
    for (const [node, queue] of queues) {
      while (queue[0] !== undefined && queue[0].atMs <= simulation.now) ask(node, queue.shift()!.request);
    }
  }
  return Math.min(...running.map((node) => simulation.process(node)!.head.height));
}

test("a validator that proposes slow blocks, valid or not, costs little more than one that is down", () => {
  const down = heightWith([], { down: "a" });
  for (const isValid of [true, false]) {
    const height = heightWith(["a"], { isValid });
    assert.ok(height > 0.8 * down, `${height} of ${down} blocks`);
  }
});

test("the chain goes on if every proposer's blocks are slow", () => {
  assert.ok(heightWith(NODES) >= 8);
});
