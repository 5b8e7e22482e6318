/** What the page shows of a server of Zab: its two epochs, its history and its phase. */

import type { Zab } from "@quorate/consensus/zab";
import type { NodeId } from "@quorate/kernel";

import { type AnyLog, type LogView, viewOf } from "../log/view.ts";

/**
 * The view of a Zab server. The inherited `term` field holds its current epoch: the last epoch whose initial history it
 * has accepted.
 */
export interface ZabView extends LogView {
  readonly acceptedEpoch: number;
  readonly phase: Zab["phase"];
  /**
   * The server's state in ZooKeeper's terms. It is "leading" or "following" even before the new epoch is established.
   */
  readonly state: "looking" | "following" | "leading";
  /** The leader that this server follows, if any. */
  readonly follows: NodeId | undefined;
}

/** Extracts what the page shows of a server. Returns the previous result, `before`, if nothing has changed. */
export function zabView(zab: Zab, before: ZabView | undefined): ZabView {
  const view = viewOf(zab as unknown as AnyLog, before);
  const { phase, session, leadership } = zab;
  const { acceptedEpoch } = zab.log;
  const follows = session?.leader;
  const isSame =
    view === before && before.phase === phase && before.acceptedEpoch === acceptedEpoch && before.follows === follows;
  if (isSame) return before;
  const state = leadership ? "leading" : session ? "following" : "looking";
  return { ...view, acceptedEpoch, phase, state, follows };
}

/**
 * Formats a zxid in the paper's notation, ⟨epoch,counter⟩. In this implementation the counter does not restart with a
 * new epoch.
 */
export function zxidText(epoch: number | string, counter: number): string {
  return `⟨${epoch},${counter}⟩`;
}
