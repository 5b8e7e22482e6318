/** Proof of authority (Clique, EIP-225). */

import { proofOfAuthority } from "@quorate/subjects/proof-of-authority";

import type { Display } from "../display.ts";
import { chainDisplay, chainHeadline } from "./display.ts";
import { attackButtons, attackGoals, attackHeadline, attackRole, paymentTag } from "./double-spend.ts";
import type { ChainView } from "./view.ts";

const RULE = "A block weighs 2 if its signer was in turn, and 1 if not. The heaviest chain wins.";

export const display: Display<ChainView> = {
  ...chainDisplay({
    proposes: "signs",
    legend: { final: "final", open: "on a chain", stale: "stale" },
    weightOf: ({ state }) => (state?.type === "authority" ? `weight ${state.weight}` : ""),
    tagOf: paymentTag,
    roleOf: (node, frame) => {
      const isSigner = node.view!.validators.includes(node.id);
      return attackRole(node, frame) ?? (isSigner ? "signer" : "follower");
    },
  }),
  subject: proofOfAuthority,
  title: "Proof of authority (blockchain)",
  guide:
    "Known servers, the signers, take turns to add a block. Each box is a block with its chain's weight, and the triangles mark where each signer is building.",
  settings: { nodes: 5, finalityDepth: 6 },
  goals: attackGoals(
    "weight",
    "The signer in turn signed each block. If it is late, another one signs a block that weighs less.",
  ),
  buttons: attackButtons,
  headline: (frame) => attackHeadline(frame, "weight") ?? chainHeadline(frame, RULE),
};
