/** Proof of work. */

import { proofOfWork } from "@quorate/specs/proof-of-work";

import { chainDisplay } from "./display.tsx";
import { BRANCH_GOALS } from "./goals.ts";
import type { ChainView } from "./view.ts";
import type { Display } from "../display.ts";

export const display: Display<ChainView> = chainDisplay({
  subject: proofOfWork,
  title: "Blockchain: proof of work",
  proposes: "mines",
  final: "All nodes search for the next block. The chain with the most work wins.",
  goals: BRANCH_GOALS,
});
