/**
 * The termination protocols of three-phase commit. Given the participants' states, they choose the next step of a
 * transaction's leader. The leader is the coordinator in phases 2 and 3, or a participant that has taken its place.
 */

import type { NodeId } from "@quorate/kernel";

import type { Outcome } from "./outcome.ts";
import type { PendingState } from "./messages.ts";

export type States = ReadonlyMap<NodeId, PendingState>;

export type NextStep =
  | { readonly type: "decide"; readonly outcome: Outcome }
  /** Requests participants that are `prepared` to enter the next state. */
  | { readonly type: "preCommit" | "preAbort"; readonly to: readonly NodeId[] }
  | { readonly type: "wait" };

const WAIT: NextStep = { type: "wait" };

/**
 * The termination protocol of Skeen (1981). If any participant is pre-committed, all become pre-committed and then
 * commit. If none is, no node can have committed, so all abort. This is safe only if silent participants have really
 * crashed, because a participant in another partition may decide differently.
 * @param isComplete - All participants have answered, or the others are assumed to have crashed.
 */
export function skeenStep(states: States, isComplete: boolean): NextStep {
  if (!isComplete || states.size === 0) return WAIT;
  const prepared = nodesIn(states, "prepared");
  if (prepared.length === states.size) return { type: "decide", outcome: "aborted" };
  if (prepared.length > 0) return { type: "preCommit", to: prepared };
  return { type: "decide", outcome: "committed" };
}

/**
 * The quorum-based termination protocol (Skeen 1982): to commit, a commit quorum must be pre-committed; to abort, an
 * abort quorum must be pre-aborted. Any two such quorums have a participant in common, and no participant is ever in
 * both states, so the two outcomes exclude each other, even with several leaders and lost messages.
 *
 * @param participants - The number of participants.
 * @param isComplete - All participants have answered, or the leader no longer waits for the others.
 */
export function quorumStep(states: States, participants: number, isComplete: boolean): NextStep {
  const commitQuorum = Math.floor(participants / 2) + 1;
  const abortQuorum = participants - commitQuorum + 1;
  const preCommitted = nodesIn(states, "preCommitted").length;
  const preAborted = nodesIn(states, "preAborted").length;
  if (preCommitted >= commitQuorum) return { type: "decide", outcome: "committed" };
  if (preAborted >= abortQuorum) return { type: "decide", outcome: "aborted" };
  const to = nodesIn(states, "prepared");
  if (!isComplete) return WAIT;
  if (preCommitted > 0 && preCommitted + to.length >= commitQuorum) return { type: "preCommit", to };
  if (preAborted + to.length >= abortQuorum) return { type: "preAbort", to };
  return WAIT;
}

function nodesIn(states: States, wanted: PendingState): readonly NodeId[] {
  return [...states].filter(([, state]) => state === wanted).map(([node]) => node);
}
