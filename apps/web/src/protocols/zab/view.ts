/** What the page shows of a server of Zab: its two epochs, its history and its phase. */

import type { Zab } from "@quorate/consensus/zab";
import type { NodeId } from "@quorate/kernel";

import { type AnyLog, type LogView, viewOf } from "../log/view.ts";

/** Its `term` is the current epoch: the last one with an initial history that the server has accepted. */
export interface ZabView extends LogView {
  readonly acceptedEpoch: number;
  readonly phase: Zab["phase"];
  /** Also before the epoch is established. */
  readonly state: "looking" | "following" | "leading";
  /** The server that it follows. */
  readonly follows: NodeId | undefined;
}

/** Returns `before` if nothing has changed. */
export function zabView(zab: Zab, before: ZabView | undefined): ZabView {
  const view = viewOf(zab as unknown as AnyLog, before);
  const { phase, session, leadership } = zab;
  const { acceptedEpoch } = zab.log;
  const follows = session?.leader;
  const isSame =
    view === before &&
    before.phase === phase &&
    before.acceptedEpoch === acceptedEpoch &&
    before.follows === follows;
  if (isSame) return before;
  const state = leadership ? "leading" : session ? "following" : "looking";
  return { ...view, acceptedEpoch, phase, state, follows };
}

/** The paper's notation. The counter of this implementation continues from one epoch to the next. */
export function zxidText(epoch: number | string, counter: number): string {
  return `⟨${epoch},${counter}⟩`;
}
