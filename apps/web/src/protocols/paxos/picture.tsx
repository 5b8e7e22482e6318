/**
 * The Paxos picture: a list of the latest ballots, above a table with a row for each acceptor and a column for each
 * slot.
 */

import { type Ballot, ballotText, isHigher, isSame } from "@quorate/consensus/paxos";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { Rows, type RowsOf } from "../log/rows.tsx";
import { tintOf } from "../log/tint.ts";
import type { PaxosView } from "./view.ts";

/**
 * Once every acceptor has promised some other ballot, a ballot stays in the picture's list of recent ballots for this
 * long.
 */
const RECENT_MS = 5000;
const BALLOT_WIDTH = 108;

export function PaxosPicture(props: StageProps): ComponentChildren {
  const frame = props.frame as Frame<PaxosView>; // Safe: the page passes only this display's frames.
  const all = recentBallots(frame);
  const shown = all.slice(-Math.floor(props.width / BALLOT_WIDTH));
  return (
    <Rows {...props} of={acceptorsOf(frame)}>
      <ol class="strip" aria-label="The latest ballots">
        {shown.length === 0 && <li>No ballot yet</li>}
        {shown.map((ballot) => {
          const phase = phaseOf(frame, ballot);
          const end = ballot === all.at(-1) ? "abandoned" : "overtaken";
          const tint = tintOf(numberOf(frame, ballot));
          return (
            <li key={ballotText(ballot)} class={phase === undefined ? undefined : `active ${tint}`}>
              <b>{`ballot ${ballotText(ballot)}`}</b>
              {phase ?? end}
            </li>
          );
        })}
      </ol>
    </Rows>
  );
}

function acceptorsOf(frame: Frame<PaxosView>): RowsOf<PaxosView> {
  const tagOf = (ballot: Ballot) => {
    return { text: ballot.round === 0 ? "none" : ballotText(ballot), tint: numberOf(frame, ballot) };
  };
  return {
    label: "Acceptors by slots",
    column: (slot) => `slot ${slot}`,
    registers: [{ heading: "promised ballot", of: ({ promised }) => tagOf(promised) }],
    tagAt: ({ accepted }, place) => tagOf(accepted[place]!),
    stages: { volatile: "not on disk yet", durable: "accepted", decided: "chosen" },
  };
}

/** Returns the number that picks a ballot's colour. All ballots of one proposer get the same colour. */
function numberOf({ nodes }: Frame<PaxosView>, { node }: Ballot): number {
  return nodes.findIndex(({ id }) => id === node) + 1;
}

/** Returns the ballots that any acceptor has recently promised, in ascending order. */
function recentBallots(frame: Frame<PaxosView>): readonly Ballot[] {
  const ballots = new Map<string, Ballot>();
  for (const { id } of frame.nodes) {
    const states = frame.statesOf(id, frame.atMs - RECENT_MS);
    for (const ballot of new Set(states.map(({ value }) => value.view?.promised))) {
      if (ballot !== undefined && ballot.round > 0) ballots.set(ballotText(ballot), ballot);
    }
  }
  return [...ballots.values()].toSorted((a, b) => (isHigher(a, b) ? 1 : -1));
}

/** Describes the phase that a ballot is in, or returns undefined if its proposer no longer uses it. */
function phaseOf(frame: Frame<PaxosView>, ballot: Ballot): string | undefined {
  const promisers = frame.nodes.filter(({ view }) => view && isSame(view.promised, ballot));
  const proposer = promisers.find(({ id }) => id === ballot.node)?.view;
  if (proposer?.role === "leader") return "phase 2";
  if (proposer?.isPreparing !== true) return undefined;
  return `phase 1: ${promisers.length} of ${frame.nodes.length}`;
}
