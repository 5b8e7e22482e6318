/** Proof of work (Nakamoto 2008). */

import { proofOfWork } from "@quorate/subjects/proof-of-work";

import type { Display } from "../display.ts";
import { chainDisplay, chainHeadline } from "./display.ts";
import { attackButtons, attackGoals, attackHeadline, attackRole, paymentTag } from "./double-spend.ts";
import type { ChainView } from "./view.ts";

/**
 * The unit in which the picture shows work: the expected number of hash attempts for one block at the initial
 * difficulty.
 */
const ATTEMPTS = 65_537;
const RULE = "All miners search for the next block, and extend the chain with the most work.";

export const display: Display<ChainView> = {
  ...chainDisplay({
    proposes: "mines",
    legend: { final: "final", open: "on a chain", stale: "stale" },
    weightOf: ({ state }) => {
      if (state?.type !== "work") return "";
      const work = Number(state.work) / ATTEMPTS;
      return `work ${Number(work.toFixed(work < 100 ? 1 : 0))}`;
    },
    tagOf: paymentTag,
    roleOf: (node, frame) => {
      return attackRole(node, frame) ?? (node.id.startsWith("f") ? "follower" : "miner");
    },
  }),
  subject: proofOfWork,
  title: "Proof of work (blockchain)",
  guide:
    "Each box is a block, joined to the block before it, and shows the total work in its chain. The triangles mark where each miner is building. A stale block is on nobody's chain.",
  settings: { nodes: 5, finalityDepth: 12 },
  goals: attackGoals(
    "work",
    "A miner found each block by guessing, and sent it to the others. They checked it, and began to search for the next one.",
  ),
  buttons: attackButtons,
  headline: (frame) => attackHeadline(frame, "work") ?? chainHeadline(frame, RULE),
};
