/** The part of the display that all blockchains have in common. */

import type { EngineVocabulary } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Headline } from "../display.ts";
import { chainOf, History, type KnownBlock } from "./history.ts";
import { forkOf } from "./layout.ts";
import { explain } from "./messages.ts";
import { chainPicture } from "./picture.tsx";
import { type ChainProcess, type ChainView, shortOf, viewOf } from "./view.ts";
import type { ChainWords, Tag } from "./words.ts";

/** A new run skips ahead by this much, so that it opens with about one block in the chain. */
const OPENING_MS = 1_500;

type Own = "subject" | "title" | "guide" | "settings" | "goals" | "headline";

export function chainDisplay(words: ChainWords): Omit<Display<ChainView>, Own> {
  return {
    stage: chainPicture(words),
    speed: 1,
    operations: [
      {
        label: "Send transaction",
        key: "t",
        hint: "A client sends a transaction to a node, which sends it to all others",
        accepts: () => true,
      },
    ],
    opening: (session) => session.seek(OPENING_MS),
    observer: () => new History(),
    explain,
    view: (process, before) => viewOf(process as unknown as ChainProcess, before),
    stateText: ({ height, head, final }) => `block ${height} (${shortOf(head)}), final up to ${final}`,
    request: (request) => ({ text: (request as { readonly transaction: string }).transaction }),
    response: () => ({ text: "it is in the chain", isServed: true }),
    sentence: (node, note) => sentence(node, note as EngineVocabulary["Note"], words),
    target: ({ running }, selected) => selected ?? running[0]?.id,
  };
}

function sentence(node: NodeId, note: EngineVocabulary["Note"], { proposes }: ChainWords): Sentence | undefined {
  switch (note.type) {
    case "proposed":
      return { text: `${node} ${proposes} block ${note.height} (${shortOf(note.hash)})`, isMajor: false };
    case "reorganised": {
      const blocks = note.depth === 1 ? "its last block" : `its last ${note.depth} blocks`;
      return { text: `${node} replaces ${blocks} with another branch`, isMajor: true };
    }
    case "round":
      return { text: `${node} begins round ${note.round} for height ${note.height}`, isMajor: false };
    case "equivocated":
      if (node === note.voter) return undefined;
      return { text: `${node} has evidence that ${note.voter} has voted twice`, isMajor: true };
    default:
      return undefined;
  }
}

/** The label for an ordinary block: its number of transactions, if it has any. */
export function plainTag({ transactions: { length } }: KnownBlock): Tag | undefined {
  return length === 0 ? undefined : { text: `${length} tx`, tone: "plain" };
}

/** Returns the greatest chain height among the running nodes. */
export function heightOf({ running }: Frame<ChainView>): number {
  return Math.max(0, ...running.map(({ view }) => view!.height));
}

/** The first height at which running nodes have different blocks. */
function forkHeight(frame: Frame<ChainView>): number | undefined {
  const heads = new Set(frame.running.map(({ view }) => view!.head));
  return forkOf([...heads].map((head) => chainOf(frame, head)))[1];
}

/**
 * The default headline, for when nothing special is going on.
 * @param rule - A sentence that explains how this consensus engine extends its chain.
 */
export function chainHeadline(frame: Frame<ChainView>, rule: string): Headline {
  const fork = forkHeight(frame);
  if (fork !== undefined) {
    return { text: `The chain has forked at height ${fork}`, explanation: rule, tone: "waiting" };
  }
  const height = heightOf(frame);
  if (height === 0) return { text: "No block yet", explanation: rule, tone: "waiting" };
  const text = `One chain with ${height} ${height === 1 ? "block" : "blocks"}`;
  return { text, explanation: rule, tone: "good" };
}
