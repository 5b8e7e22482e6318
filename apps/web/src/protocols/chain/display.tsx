/** The part of the display that all blockchains have in common. */

import type { EngineVocabulary } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import type { Subject } from "@quorate/lab";

import type { Frame } from "../../play/frame.ts";
import { branchesOf, type ChainProcess, type ChainView, viewOf } from "./view.ts";
import type { Display, Goal, Headline, MessageKind, PanelProps } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { IndexTable } from "../../stage/index-table.tsx";

/** What differs between the chains. */
export interface ChainWords {
  readonly subject: Subject;
  readonly title: string;
  /** What a node does to add a block: mines or proposes it. */
  readonly proposes: string;
  /** When a block is final. */
  readonly final: string;
  readonly goals: readonly Goal<ChainView>[];
}

const KINDS: Readonly<Record<string, MessageKind>> = {
  votes: "vote",
  block: "data",
  blocks: "data",
  proposal: "data",
  status: "heartbeat",
};

const LIST = new Intl.ListFormat("en-GB");

export function chainDisplay(words: ChainWords): Display<ChainView> {
  const { subject, title, goals } = words;
  return {
    subject,
    title,
    purpose:
      "These servers keep the same list of transactions, although no one of them is trusted to write it. Each block refers to the one before it, so no earlier one can be changed.",
    settings: { nodes: 5 },
    timer: undefined,
    kinds: [
      ["data", "blocks"],
      ["vote", "votes"],
      ["heartbeat", "height of the chain"],
      ["other", "transactions and requests"],
    ],
    operations: [
      {
        label: "Transaction",
        key: "t",
        hint: "A client sends a transaction to a node, which sends it to all others",
        accepts: () => true,
      },
    ],
    goals,
    view: (process, before) => viewOf(process as unknown as ChainProcess, before),
    writes: () => undefined,
    face: ({ lastIndex, head }) => ({
      tone: "following",
      role: `block ${lastIndex}`,
      detail: lastIndex === 0 ? "" : head.hash.slice(0, 4),
    }),
    kindOf: (message) => KINDS[(message as { readonly type: string }).type] ?? "other",
    isReply: (message) => (message as { readonly type: string }).type === "blocks",
    request: (request) => ({ text: (request as { readonly transaction: string }).transaction }),
    response: () => ({ text: "it is in the chain", isServed: true }),
    sentence: (node, note) => sentence(node, note as EngineVocabulary["Note"], words),
    target: ({ running }, selected) => selected ?? running[0]?.id,
    headline: (frame) => headlineOf(frame, words),
    panel: ChainPanel,
  };
}

function sentence(
  node: NodeId,
  note: EngineVocabulary["Note"],
  { proposes }: ChainWords,
): Sentence | undefined {
  switch (note.type) {
    case "proposed":
      return { text: `${node} ${proposes} block ${note.height}`, isMajor: true };
    case "reorganised": {
      const blocks = note.depth === 1 ? "its last block" : `its last ${note.depth} blocks`;
      return { text: `${node} replaces ${blocks} by those of another branch`, isMajor: true };
    }
    case "round":
      return {
        text: `${node} begins round ${note.round} for block ${note.height}: the last one had no decision`,
        isMajor: false,
      };
    default:
      return undefined;
  }
}

function headlineOf(frame: Frame<ChainView>, { final }: ChainWords): Headline {
  const branches = branchesOf(frame);
  if (branches.length > 1) {
    const groups = branches.map((nodes) => LIST.format(nodes.map(({ id }) => id)));
    return {
      text: `The chain has ${branches.length} branches`,
      explanation: `${groups.join(" | ")}: they have different blocks at the same height.`,
      tone: "waiting",
    };
  }
  const height = Math.max(0, ...frame.running.map(({ view }) => view!.lastIndex));
  return {
    text:
      height === 0
        ? "No block yet"
        : `One chain with ${height} ${height === 1 ? "block" : "blocks"}`,
    explanation: final,
    tone: height === 0 ? "waiting" : "good",
  };
}

function ChainPanel({ frame, onSelect }: PanelProps<ChainView>) {
  return (
    <IndexTable
      title="Chains"
      frame={frame}
      legend={[
        ["stored", "proposer and hash"],
        ["committed", "final"],
      ]}
      stageOf={({ view }, { index }) => (index <= view!.final ? "committed" : "stored")}
      onSelect={onSelect}
    />
  );
}
