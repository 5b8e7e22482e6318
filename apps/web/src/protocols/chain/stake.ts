/** Proof of stake. */

import { proofOfStake } from "@quorate/specs/proof-of-stake";

import type { Frame } from "../../play/frame.ts";
import { chainDisplay } from "./display.tsx";
import { FIRST_BLOCK } from "./goals.ts";
import type { ChainView } from "./view.ts";
import type { Display } from "../display.ts";

/** Longer than two blocks take, also if a proposer is down. */
const HALT_MS = 5_000;

export const display: Display<ChainView> = chainDisplay({
  subject: proofOfStake,
  title: "Blockchain: proof of stake",
  proposes: "proposes",
  final: "A block is final at once: more than two thirds of the validators have voted for it.",
  goals: [
    FIRST_BLOCK,
    {
      title: "Halt",
      task: "Crash a third of the validators: two of five. Then wait for five seconds of virtual time.",
      lesson:
        "The others are not more than two thirds, so they decide nothing. This chain stops where others would split.",
      isReached: (frame) => !hasQuorum(frame) && hasHalted(frame),
    },
    {
      title: "Continue",
      task: "Press Repair everything, and wait for the next block.",
      lesson: "The validators continued at the height where they had stopped.",
      isReached: (frame) => hasQuorum(frame) && !hasHalted(frame),
    },
  ],
});

function hasQuorum({ running, nodes }: Frame<ChainView>): boolean {
  return running.length * 3 > nodes.length * 2;
}

function heightOf({ running }: Frame<ChainView>): number {
  return Math.max(...running.map(({ view }) => view!.lastIndex));
}

function hasHalted(frame: Frame<ChainView>): boolean {
  return frame.atMs > HALT_MS && heightOf(frame.at(frame.atMs - HALT_MS)) === heightOf(frame);
}
