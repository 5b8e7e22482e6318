/**
 * Draws the diagrams of protocols/blockchain/PROTOCOL.md from simulated runs, and checks that the stored files
 * still match what the engines do. Set `QUORATE_DIAGRAMS=write` to update the files.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { type Block, fakeCrypto, type Hash, hashOf } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import { decodeRun, play, type Spectator, type Subject } from "@quorate/lab";
import { Recorder, type Sent, spaceTime } from "@quorate/lab/diagram";

import { proofOfAuthority } from "./authority.ts";
import type { SimMessage, SimVocabulary } from "./sim-node.ts";
import { proofOfStake } from "./stake.ts";
import { proofOfWork } from "./work.ts";

const DIRECTORY = new URL("../../../../protocols/blockchain/diagrams/", import.meta.url);

function check(name: string, title: string, draw: () => Recorder): void {
  test(`the diagram ${name} shows what the engine does`, () => {
    const file = new URL(`${name}.svg`, DIRECTORY);
    const drawn = spaceTime(title, draw());
    if (process.env["QUORATE_DIAGRAMS"] === "write") writeFileSync(file, drawn);
    assert.equal(readFileSync(file, "utf8"), drawn);
  });
}

/** Simulates the run that `text` encodes, and returns the names of its nodes. */
function simulate(subject: Subject, text: string, spectator: Spectator): readonly NodeId[] {
  const run = decodeRun(text, subject);
  play(subject, run, { spectator });
  return subject.open(run.settings, run.bug).nodes;
}

/** Draws every block on the node that created it, with an arrow from its parent. */
function drawBlocks(
  subject: Subject,
  text: string,
  describe: (block: Block, nodes: readonly NodeId[]) => string,
): Recorder {
  const blocks = new Map<Hash, Block>();
  /** The faults to draw between the blocks. `at` is the number of blocks that came before the fault. */
  const faults: { readonly node: NodeId; readonly title: string; readonly at: number }[] = [];
  let head: Hash | undefined;
  const nodes = simulate(subject, text, {
    sent(from, _to, message) {
      const given = message as SimMessage;
      if (given.type !== "block" || given.block.proposer !== from) return;
      blocks.set(hashOf(fakeCrypto, given.block), given.block);
    },
    stopped: (node) => faults.push({ node, title: "crashes", at: blocks.size }),
    started(node) {
      if (faults.length > 0) faults.push({ node, title: "restarts", at: blocks.size });
    },
    output(_node, output) {
      ({ hash: head } = (output as SimVocabulary["Output"]).head);
    },
  });
  const proposers = new Set(Array.from(blocks.values(), ({ proposer }) => proposer));
  const diagram = new Recorder(nodes.filter((node) => proposers.has(node)));
  const chain = new Set<Hash>();
  for (; head !== undefined; head = blocks.get(head)?.parent) chain.add(head);
  const marks = new Map<Hash, Sent>();
  for (const [hash, block] of blocks) {
    const present = faults.filter(({ at }) => at === marks.size);
    for (const { node, title: fault } of present) diagram.event(node, fault, "");
    const title = `block ${block.height}`;
    const state = chain.has(hash) ? describe(block, nodes) : "replaced";
    const before = marks.get(block.parent);
    const mark =
      before === undefined
        ? diagram.event(block.proposer, title, state)
        : diagram.receive(before, block.proposer, title, state);
    marks.set(hash, mark);
  }
  return diagram;
}

/** Draws the validators' steps for one block. Each step has an arrow from the message that caused it. */
function drawVotes(text: string, height: number): Recorder {
  interface Step {
    readonly node: NodeId;
    readonly cause: number;
    readonly atMs: number;
    readonly done: Set<string>;
  }
  const steps = new Map<number, Step>();
  const seen = new Set<string>();
  let clock: { readonly now: number; readonly steps: number } = { now: 0, steps: 0 };
  const does = (node: NodeId, what: string): void => {
    if (seen.has(`${node} ${what}`)) return;
    seen.add(`${node} ${what}`);
    steps.get(clock.steps)?.done.add(what);
  };
  const nodes = simulate(proofOfStake, text, {
    opened: (simulation) => (clock = simulation),
    steps(node, _kind, _from, _payload, cause) {
      steps.set(clock.steps, { node, cause, atMs: clock.now, done: new Set() });
    },
    sent(from, _to, sent) {
      const message = sent as SimMessage;
      if (message.type === "proposal" && message.proposal.height === height) does(from, "propose");
      if (message.type !== "votes" || message.height !== height) return;
      for (const { voter, kind } of message.votes) if (voter === from) does(from, kind);
    },
    output(node, output) {
      if ((output as SimVocabulary["Output"]).head.height === height) does(node, "decide");
    },
  });
  const diagram = new Recorder(nodes);
  const marks = new Map<number, Sent>();
  /** Follows a step's chain of causes backwards, and returns the nearest one that appears in the diagram. */
  const before = (step: number): Sent | undefined => {
    const cause = steps.get(step)?.cause ?? step;
    return cause < step ? (marks.get(cause) ?? before(cause)) : undefined;
  };
  for (const [step, { node, atMs, done }] of steps) {
    if (done.size === 0) continue;
    const sent = before(step);
    const title = [...done].join(", ");
    const mark =
      sent === undefined || sent.process === node
        ? diagram.event(node, title, `${atMs} ms`)
        : diagram.receive(sent, node, title, `${atMs} ms`);
    marks.set(step, mark);
  }
  return diagram;
}

check("proof-of-authority", "Four signers take turns, and one of them crashes", () => {
  const text =
    "proof-of-authority@1,nodes=4,seed=1,scenario=calm,safety=12000,until=10500,do=3500.crash.n2~8700.start.n2";
  return drawBlocks(proofOfAuthority, text, ({ height, proposer }, nodes) => {
    return nodes[height % nodes.length] === proposer ? "in turn" : "instead";
  });
});

check("proof-of-stake", "Three of four validators decide on a block", () => {
  return drawVotes("proof-of-stake@1,nodes=4,seed=1,scenario=calm,until=6000,do=100.crash.n4", 2);
});

check("proof-of-work", "Two miners find a block of the same height", () => {
  const text = "proof-of-work@1,nodes=3,executionMs=300,seed=88,scenario=calm,safety=14000";
  return drawBlocks(proofOfWork, text, () => "");
});
