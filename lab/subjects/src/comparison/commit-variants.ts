/**
 * Builds a table of the variants of atomic commitment, with their measured costs next to those that their papers state.
 */

import { type Presumption, PaxosCommit, ThreePhaseCommit, TwoPhaseCommit, type Vote } from "@quorate/commit";

import { markdownTable } from "../markdown.ts";
import { type Case, costsOf } from "./commit-costs.ts";
import { NODES } from "./measured.ts";

interface Variant extends Case {
  readonly name: string;
  readonly published: readonly [messages: string, writes: string];
}

/** N is the number of participants besides the coordinator, and F the number of acceptors that may crash. */
const [N, F] = [NODES - 1, 1];
const ACCEPTORS = Array.from({ length: 2 * F + 1 }, (_, i) => `a${i + 1}`);

const all = (vote: Vote): readonly Vote[] => Array.from({ length: N }, () => vote);
const [COMMIT, ABORT, READ] = [all("yes"), [...all("yes"), "no"], all("readOnly")] as const;

export const VARIANTS: readonly Variant[] = [
  twoPhase("nothing", "commit", COMMIT, [`4N = ${4 * N}`, `2N+1 = ${2 * N + 1}`]),
  twoPhase("abort", "commit", COMMIT, [`4N = ${4 * N}`, `2N+1 = ${2 * N + 1}`]),
  twoPhase("abort", "abort", ABORT, [`3N = ${3 * N}`, `N = ${N}`]),
  twoPhase("abort", "read-only", READ, [`2N = ${2 * N}`, "0"]),
  twoPhase("commit", "commit", COMMIT, [`3N = ${3 * N}`, `N+2 = ${N + 2}`]),
  twoPhase("commit", "abort", ABORT, [`4N = ${4 * N}`, `2N+2 = ${2 * N + 2}`]),
  twoPhase("commit", "read-only", READ, [`2N = ${2 * N}`, "1"]),
  {
    name: "Three-phase commit",
    create: () => new ThreePhaseCommit(),
    votes: COMMIT,
    published: [`5N = ${5 * N}`, `3N+2 = ${3 * N + 2}`],
  },
  paxos("Paxos Commit", false, `(N+1)(F+3)−2+N = ${(N + 1) * (F + 3) - 2 + N}`),
  paxos("Paxos Commit, fast path", true, `N(2F+3)+N = ${N * (2 * F + 3) + N}`),
];

export function commitVariantsText(): string {
  const rows = VARIANTS.map((variant) => {
    const { messages, writes, writesOfCoordinator, delays } = costsOf(variant);
    const counts = [messages, writes, writesOfCoordinator, delays].map(String);
    return [variant.name].concat(counts, variant.published);
  });
  const measured = ["messages", "forced writes", "of the coordinator", "message delays"];
  const heading = ["variant", ...measured, "published: messages", "forced writes"];
  const caption = `One transaction of a coordinator and N = ${N} participants. Paxos Commit tolerates F = ${F} crash of its acceptors.`;
  return `${caption}\n\n${markdownTable(heading, rows)}`;
}

function twoPhase(
  presumption: Presumption,
  outcome: string,
  votes: readonly Vote[],
  published: Variant["published"],
): Variant {
  const create = () => new TwoPhaseCommit({ presumption });
  return { name: `Two-phase, presumed ${presumption}: ${outcome}`, create, votes, published };
}

function paxos(name: string, fast: boolean, messages: string): Variant {
  const create = () => new PaxosCommit({ acceptors: ACCEPTORS, fast });
  const published = [messages, `N+F+1+N = ${N + F + 1 + N}`] as const;
  return { name, create, votes: COMMIT, others: ACCEPTORS, published };
}
