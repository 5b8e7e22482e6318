/** Proof of authority. */

import { proofOfAuthority } from "@quorate/specs/proof-of-authority";

import { chainDisplay } from "./display.tsx";
import { BRANCH_GOALS } from "./goals.ts";
import type { ChainView } from "./view.ts";
import type { Display } from "../display.ts";

export const display: Display<ChainView> = chainDisplay({
  subject: proofOfAuthority,
  title: "Blockchain: proof of authority",
  proposes: "signs",
  final: "The signers take turns. A block counts as final when ten blocks follow it.",
  goals: BRANCH_GOALS,
});
