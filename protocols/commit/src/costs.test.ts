/** Counts the costs of all protocols, and compares them with the tables in docs/internals/protocols/commit.md. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import type { Vote } from "./outcome.ts";
import type { CommitNode } from "./commit-node.ts";
import { type Case, COORDINATOR, costsOf, messageDelays, writeDelays } from "./costs.fixture.ts";
import { PaxosCommit } from "./paxos-commit.ts";
import { ThreePhaseCommit } from "./three-phase-commit.ts";
import { type Presumption, TwoPhaseCommit } from "./two-phase-commit.ts";

/** Participants beside the coordinator, and tolerated faults of acceptors. */
const N = 5;
const F = 1;

const acceptors = Array.from({ length: 2 * F + 1 }, (_, i) => `a${i + 1}`);
const page = readFileSync(
  new URL("../../../docs/internals/protocols/commit.md", import.meta.url),
  "utf8",
);

function allVote(vote: Vote, participants = N): readonly Vote[] {
  return Array.from({ length: participants }, () => vote);
}

function presuming(presumption: Presumption): () => CommitNode {
  return () => new TwoPhaseCommit({ presumption });
}

/** A row as oxfmt writes it, without the padding. */
function assertListed(cells: readonly (string | number)[]): void {
  const row = `| ${cells.join(" | ")} |`;
  const rows = page.split("\n").map((line) => line.replaceAll(/ +/g, " "));
  assert.ok(rows.includes(row), `docs/internals/protocols/commit.md lacks the row\n${row}`);
}

/** Mohan, Lindsay & Obermarck count acknowledgements, and the writes that these wait for. */
const WRITES: readonly (readonly [name: string, published: string, transaction: Case])[] = [
  [
    "basic, commit",
    "4N = 20, 2N+1 = 11, 1",
    { create: presuming("nothing"), votes: allVote("yes") },
  ],
  [
    "presumed abort, commit",
    "4N = 20, 2N+1 = 11, 1",
    { create: presuming("abort"), votes: allVote("yes") },
  ],
  [
    "presumed abort, abort",
    "3N = 15, N = 5, 0",
    { create: presuming("abort"), votes: [...allVote("yes"), "no"] },
  ],
  [
    "presumed commit, commit",
    "3N = 15, N+2 = 7, 2",
    { create: presuming("commit"), votes: allVote("yes") },
  ],
  [
    "presumed commit, abort",
    "4N = 20, 2N+2 = 12, 2",
    { create: presuming("commit"), votes: [...allVote("yes"), "no"] },
  ],
  [
    "presumed abort, all read-only",
    "2N = 10, 0, 0",
    { create: presuming("abort"), votes: allVote("readOnly") },
  ],
  [
    "presumed commit, all read-only",
    "2N = 10, 1, 1",
    { create: presuming("commit"), votes: allVote("readOnly") },
  ],
  [
    "three-phase, commit",
    "5N = 25, 3N+2 = 17 at most, 2",
    { create: () => new ThreePhaseCommit(), votes: allVote("yes") },
  ],
];

for (const [name, published, transaction] of WRITES) {
  test(`messages and writes of ${name} are those in the documentation`, () => {
    const costs = costsOf(transaction);
    const messages = costs.messages + costs.acknowledgements;
    const writes = costs.writes + costs.writesForAcknowledgements;
    assertListed([name, messages, writes, costs.writesOfCoordinator, ...published.split(", ")]);
  });
}

/** Gray & Lamport count until all participants have the outcome. */
const DELAYS: readonly (readonly [name: string, published: string, create: () => CommitNode])[] = [
  ["two-phase", "3N−1 = 14, 4, N+1 = 6", presuming("abort")],
  ["three-phase", "–, –, –", () => new ThreePhaseCommit()],
  ["Paxos Commit", "(N+1)(F+3)−2 = 22, 5, N+F+1 = 7", () => new PaxosCommit({ acceptors })],
  [
    "Paxos Commit, fast path",
    "N(2F+3) = 25, 4, N+F+1 = 7",
    () => new PaxosCommit({ acceptors, fast: true }),
  ],
];

for (const [name, published, create] of DELAYS) {
  test(`messages and delays of ${name} are those in the documentation`, () => {
    const transaction = { create, votes: allVote("yes"), others: acceptors };
    const { messages, writes } = costsOf(transaction);
    const { client, participants } = messageDelays(transaction);
    // Of several participants, an acceptor may write the votes one after the other.
    const inLine = writeDelays({ ...transaction, votes: allVote("yes", 1) }).participants;
    assertListed([name, messages, client, participants, writes, inLine, ...published.split(", ")]);
  });
}

test("with one acceptor, Paxos Commit is two-phase commit", () => {
  const create = () => new PaxosCommit({ acceptors: [COORDINATOR] });
  const one = messageDelays({ create, votes: allVote("yes") });
  const other = messageDelays({ create: presuming("abort"), votes: allVote("yes") });
  // A message from the coordinator to itself is counted as one.
  assert.deepEqual(one, { client: other.client + 1, participants: other.participants + 1 });
});
