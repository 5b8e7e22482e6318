/** Shows slashing: validators that vote for two conflicting blocks, and the blocks that punish them for it. */

import type { Address } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { ActionButton, Headline } from "../display.ts";
import { heightOf, plainTag } from "./display.ts";
import { blocksOf, type KnownBlock, type SentVote, votesOf } from "./history.ts";
import type { ChainView } from "./view.ts";
import type { Tag } from "./words.ts";

/** A double vote or its punishment stays in the headline until this many blocks have followed. */
const HEADLINE_BLOCKS = 8;

const LIST = new Intl.ListFormat("en-GB");

/** Returns the validators against which the block carries evidence of double voting. */
function offendersOf({ block: { seal } }: KnownBlock): readonly Address[] {
  return seal.type === "stake" ? seal.evidence.map(({ first }) => first.voter) : [];
}

/** The votes for a height that contradict another vote of the same validator in the same step. */
function doubleVotes(frame: Frame, height: number): readonly SentVote[] {
  const votes = votesOf(frame, height);
  return votes.filter((vote) => {
    return votes.some(({ voter, kind, round, hash }) => {
      return voter === vote.voter && kind === vote.kind && round === vote.round && hash !== vote.hash;
    });
  });
}

export function isSlashed({ state }: ChainView, node: NodeId): boolean {
  return state.type === "stake" && state.expelled.includes(node);
}

export function slashingTag(known: KnownBlock, frame: Frame): Tag | undefined {
  const offenders = offendersOf(known);
  if (offenders.length > 0) {
    const names = offenders.length > 1 ? offenders.length : offenders[0];
    return { text: `slashes ${names}`, tone: "good" };
  }
  const hasDouble = doubleVotes(frame, known.height).some(({ hash }) => hash === known.hash);
  return hasDouble ? { text: "double vote", tone: "bad" } : plainTag(known);
}

/**
 * Returns the button that restarts a validator with faulty software that signs twice. It targets the selected
 * validator, or else the first correct one.
 */
export function slashingButtons(frame: Frame<ChainView>, selected?: NodeId): readonly ActionButton[] {
  const correct = frame.running.filter(({ id, view }) => {
    return !view!.isFaulty && view!.validators.includes(id);
  });
  const node = (correct.find(({ id }) => id === selected) ?? correct[0])?.id;
  const hint = "A validator restarts with software that proposes two blocks, and votes for both";
  const label = node === undefined ? "Sign twice" : `Make ${node} sign twice`;
  const steps = ["upgrade", "crash", "start"] as const;
  const actions = node === undefined ? [] : steps.map((type) => ({ type, node }));
  return [{ label, key: "s", hint, actions }];
}

export function slashingHeadline(frame: Frame<ChainView>): Headline | undefined {
  const top = heightOf(frame);
  const recent = blocksOf(frame).filter(({ height }) => height > top - HEADLINE_BLOCKS);
  const faulty = frame.running.filter(({ id, view }) => view!.isFaulty && view!.validators.includes(id));
  if (faulty.length > 0) {
    const votes = recent.flatMap(({ height }) => doubleVotes(frame, height));
    const caught = faulty.find(({ id }) => votes.some(({ voter }) => voter === id));
    if (caught !== undefined) {
      return {
        text: `${caught.id} has voted for two blocks`,
        explanation: "A validator that receives both signed votes puts them into its next block as evidence.",
        tone: "waiting",
      };
    }
    return {
      text: `${LIST.format(faulty.map(({ id }) => id))} ${faulty.length > 1 ? "are" : "is"} faulty`,
      explanation: "The other validators cannot tell until they have two votes that contradict each other.",
      tone: "waiting",
    };
  }
  const block = recent.findLast((known) => known.finalMs <= frame.atMs && offendersOf(known).length > 0);
  if (block === undefined) return undefined;
  const offenders = offendersOf(block);
  return {
    text: `${LIST.format(offenders)} ${offenders.length > 1 ? "are" : "is"} slashed`,
    explanation: `Block ${block.height} has the evidence. A slashed validator loses its voting power for good.`,
    tone: "good",
  };
}
