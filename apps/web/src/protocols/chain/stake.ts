/** Proof of stake (Tendermint). */

import { proofOfStake } from "@quorate/subjects/proof-of-stake";

import type { Frame } from "../../play/frame.ts";
import type { Display, Goal, Headline } from "../display.ts";
import { chainDisplay, chainHeadline, heightOf } from "./display.ts";
import { type KnownBlock, votesOf } from "./history.ts";
import { isSlashed, slashingButtons, slashingHeadline, slashingTag } from "./slashing.ts";
import type { ChainView } from "./view.ts";

/**
 * The chain counts as halted after this long without a new block. A block takes less time than this even when a
 * proposer is down.
 */
const HALT_MS = 4_000;
const RULE = "A block is final at once when more than two thirds of the validators precommit it.";

const GOALS: readonly Goal<ChainView>[] = [
  {
    title: "Blocks",
    task: "Watch the chain grow to two blocks. At a low speed, each shows its prevotes, then its precommits.",
    lesson: "The validators propose in turn. More than two thirds prevoted for each block, and then precommitted it.",
    isReached: (frame) => heightOf(frame) >= 2,
  },
  {
    title: "Slash",
    task: "Make a validator sign twice, and wait for its turn to propose.",
    lesson:
      "Its two signed votes proved that it cheated. The next block recorded them, and took away its right to vote.",
    isReached: ({ running }) => running.some(({ id, view }) => isSlashed(view!, id)),
  },
  {
    title: "Halt",
    task: "Crash a third of the validators or more, and wait for a few seconds.",
    lesson: "A decision needs more than two thirds of the validators, so this chain halts where others would fork.",
    isReached: (frame) => !hasQuorum(frame) && hasHalted(frame),
  },
  {
    title: "Continue",
    task: "Press Repair all, and wait for the next block.",
    lesson: "The validators continued at the height where they had halted.",
    isReached: (frame) => hasQuorum(frame) && !hasHalted(frame),
  },
];

export const display: Display<ChainView> = {
  ...chainDisplay({
    proposes: "proposes",
    legend: { final: "final", open: "proposed", stale: "not decided" },
    weightOf: votesText,
    tagOf: slashingTag,
    roleOf: ({ id, view }) => {
      if (isSlashed(view!, id)) return "slashed";
      if (view!.isFaulty) return "faulty";
      return view!.validators.includes(id) ? "validator" : "follower";
    },
  }),
  subject: proofOfStake,
  title: "Proof of stake (blockchain)",
  guide:
    "Servers that have put up a deposit, the validators, vote on each block twice: first a prevote, then a precommit. Each box is a block, with the votes for it.",
  sizes: [4, 5, 7],
  settings: { nodes: 4 },
  goals: GOALS,
  buttons: slashingButtons,
  headline: headlineOf,
};

/**
 * Describes a block's support in its latest round: the number of precommits, or of prevotes if it has no precommit yet.
 */
function votesText(known: KnownBlock, frame: Frame<ChainView>): string {
  const { height, hash, finalMs, signatures } = known;
  if (height === 0) return "";
  const votes = votesOf(frame, height).filter((vote) => vote.hash === hash);
  const kind = votes.some((vote) => vote.kind === "precommit") ? "precommit" : "prevote";
  const rounds = votes.filter((vote) => vote.kind === kind).map(({ round }) => round);
  const sent = rounds.filter((round) => round === Math.max(...rounds)).length;
  // A validator counts its own precommit before sending it, so a final block can have more signatures than were seen on
  // the network.
  const count = finalMs <= frame.atMs ? Math.max(sent, signatures) : sent;
  return `${count} ${kind}${count === 1 ? "" : "s"}`;
}

function headlineOf(frame: Frame<ChainView>): Headline {
  if (hasQuorum(frame)) return slashingHeadline(frame) ?? chainHeadline(frame, RULE);
  return {
    text: "The chain halts",
    explanation: "No validator reaches more than two thirds of the voting power, so none decides.",
    tone: "bad",
  };
}

/** Whether a running node reaches more than two thirds of the validators. */
function hasQuorum(frame: Frame<ChainView>): boolean {
  return frame.running.some(({ id, view }) => {
    const { validators } = view!;
    const reached = frame.reachedBy(id).filter((node) => validators.includes(node.id));
    return 3 * reached.length > 2 * validators.length;
  });
}

function hasHalted(frame: Frame<ChainView>): boolean {
  return frame.atMs > HALT_MS && heightOf(frame.at(frame.atMs - HALT_MS)) === heightOf(frame);
}
