/** Three-phase commit. */

import { threePhase } from "@quorate/specs/three-phase";

import { commitDisplay } from "./display.ts";
import type { CommitView } from "./view.ts";
import type { Display } from "../display.ts";

export const display: Display<CommitView> = commitDisplay(
  threePhase,
  "Three-phase commit",
  "The others have ended the transaction without the coordinator: a majority of them agreed on an outcome.",
);
