/** Proof of work (Nakamoto 2008). */

import { proofOfWork } from "@quorate/specs/proof-of-work";

import type { Display } from "../display.ts";
import { chainDisplay, chainHeadline } from "./display.ts";
import {
  attackButtons,
  attackGoals,
  attackHeadline,
  attackRole,
  paymentTag,
} from "./double-spend.ts";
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
    legend: { final: "final by depth", open: "on a chain", stale: "stale" },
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
  purpose:
    "Miners keep the same list of payments, although any computer may join them. A block costs work, and so does each block after it for an attacker that wants to replace it.",
  settings: { nodes: 5, finalityDepth: 12 },
  goals: attackGoals(
    "work",
    "A miner found each block by chance, and sent it to the others. They checked its work, and began to search for the next.",
  ),
  buttons: attackButtons,
  headline: (frame) => attackHeadline(frame, "work") ?? chainHeadline(frame, RULE),
};
