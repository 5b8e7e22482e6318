/** Two-phase commit. */

import { twoPhase } from "@quorate/specs/two-phase";

import { commitDisplay } from "./display.ts";
import type { CommitView } from "./view.ts";
import type { Display } from "../display.ts";

export const display: Display<CommitView> = commitDisplay(
  twoPhase,
  "Two-phase commit",
  "The others are blocked: they have voted yes, and only the coordinator can tell whether all did. Their locks stay until it returns.",
);
