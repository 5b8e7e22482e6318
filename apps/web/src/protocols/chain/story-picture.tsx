/**
 * Draws the story of blockchains: the servers in a row, and below them the blocks, linked into a chain that can fork.
 */

import { paymentOf } from "@quorate/subjects/blockchain";
import { Box, Check, CircleDollarSign, Link2, Pickaxe, X } from "lucide";

import type { Point } from "../../stage/shapes.tsx";
import {
  Badge,
  type Figure,
  fitted,
  Icon,
  ownerTone,
  Panel,
  scenery,
  type Sketch,
  Stroke,
  type Tone,
  Words,
} from "../../stories/figure.tsx";
import { brace, braced, lineUp } from "../../stories/line-up.tsx";
import { emblem, sign, tag } from "../../stories/sketches.tsx";
import { lastUp, type Moment, valueOf } from "../../stories/story.ts";
import { blocksOf, chainOf, type KnownBlock, votesOf } from "./history.ts";
import { type ChainView, shortOf } from "./view.ts";

type BlockStatus = "held" | "final" | "proposed" | "discarded";

const TONES: Readonly<Record<BlockStatus, Tone>> = {
  held: "leading",
  final: "good",
  proposed: "pending",
  discarded: "bad",
};

const FINAL: Sketch = {
  name: "label",
  width: 64,
  height: 20,
  art: <Words text="✓ final" size={15} tone="good" isBold />,
};

export function draw(moment: Moment<ChainView>): readonly Figure[] {
  const { frame, beat, isAbout } = moment;
  const nodes = frame.nodes.map(({ id }) => id);
  let figures = lineUp(moment, {
    belongings(id, card, room) {
      // The last word of "Ada's sister" is enough, and fits on a phone.
      const owner = valueOf(card, "coin's owner")?.split(" ").at(-1);
      if (owner === undefined) return [];
      const coin = { name: "coin", value: `${owner}'s coin`, icon: CircleDollarSign, tone: "trying" } as const;
      return [
        isAbout("coin") && emblem(moment, coin, room),
        !isAbout("coin") && nodes.length < 4 && tag("coin", coin.value, "trying"),
        isAbout("work") &&
          sign(moment, { name: "work", label: "next block", value: "mining…", icon: Pickaxe, tone: "pending" }, room),
        isAbout("votes") && votes(moment, id, Math.min(room, 150)),
      ];
    },
  });
  if (isAbout("overlap")) {
    figures = braced(
      braced(figures, nodes.slice(0, 3), "any three", "first"),
      nodes.slice(-3),
      "any other three",
      "second",
    );
  }
  if (isAbout("quorum")) {
    const ids = frame.reachedBy(nodes[0]!).map(({ id }) => id);
    const isEnough = 3 * ids.length > 2 * nodes.length;
    figures = braced(
      figures,
      ids,
      `${isEnough ? "" : "only "}${ids.length} of ${nodes.length} votes`,
      isEnough ? "good" : "bad",
    );
  }
  if (beat.hidden.has("blocks")) return figures;
  return [...figures, ...chain(moment, Math.max(...figures.map(({ y, height }) => y + height / 2)) + 40)];
}

/** Draws the votes that a validator has sent for the latest block. */
function votes({ frame, beat }: Moment<ChainView>, id: string, width: number): Sketch {
  const latest = blocksOf(frame).at(-1)!;
  const sent = votesOf(frame, latest.height).filter(({ voter, hash }) => voter === id && hash === latest.hash);
  const kinds = ["prevote", "precommit"].filter((kind) => !beat.hidden.has(kind));
  const height = 140;
  const pitch = height / kinds.length;
  const art = kinds.map((kind, i) => {
    const isSent = sent.some((vote) => vote.kind === kind);
    return (
      <g key={kind} transform={`translate(0 ${(i + 0.5) * pitch - height / 2})`}>
        <Panel width={width} height={pitch - 6} tone={isSent ? "good" : "quiet"} look={isSent ? undefined : "bare"} />
        {isSent && <Badge icon={Check} y={-0.15 * pitch} size={0.42 * pitch} tone="good" />}
        <Words text={kind} y={0.26 * pitch} size={fitted(kind, width - 8, 18)} />
      </g>
    );
  });
  return { name: "votes", width, height, art };
}

/**
 * Returns the blocks to draw: those that a server has, a proposal for the next one, and those that this step discards.
 */
function statusesOf({ frame, beat }: Moment<ChainView>): ReadonlyMap<KnownBlock, BlockStatus> {
  const heldAt = (atMs: number): readonly KnownBlock[] => {
    return frame.nodes.flatMap(({ id }) => chainOf(frame, lastUp(frame.at(atMs), id).node(id).view!.head));
  };
  const [held, before] = [heldAt(frame.atMs), heldAt(beat.fromMs)];
  const all = blocksOf(frame);
  const proposed = all.findLast(({ height }) => held.every((each) => each.height < height));
  const statuses = new Map<KnownBlock, BlockStatus>();
  for (const known of all) {
    const isFinal = known.height > 0 && known.finalMs <= frame.atMs && !beat.hidden.has("final");
    if (held.includes(known)) statuses.set(known, isFinal ? "final" : "held");
    else if (before.includes(known)) statuses.set(known, "discarded");
    else if (known === proposed) statuses.set(known, "proposed");
  }
  return statuses;
}

/** Lays out the blocks from `top` downwards, with a column for each height and a row for each branch. */
function chain(moment: Moment<ChainView>, top: number): readonly Figure[] {
  const { frame, isWide, isAbout } = moment;
  const statuses = statusesOf(moment);
  const blocks = [...statuses.keys()];
  const columns = 1 + Math.max(...blocks.map(({ height }) => height));
  // Blocks that were proposed and never decided have taken rows too, so a chain without a fork is put on one row here.
  const rowOf = ({ row }: KnownBlock): number => (blocks.length === columns ? 0 : row);
  const rows = [...new Set(blocks.map(rowOf))];
  const isLarge = isAbout("block");
  const pitch = Math.min(isLarge ? 220 : 120, (moment.width + 18) / columns);
  const [width, height] = isLarge
    ? [pitch - (isWide ? 50 : columns > 3 ? 20 : 32), rows.length > 1 ? 124 : 148]
    : [74, 46];
  const at = (known: KnownBlock) => {
    return {
      x: (known.height - (columns - 1) / 2) * pitch,
      y: top + height / 2 + rows.indexOf(rowOf(known)) * (height + 14),
    };
  };
  const figures = blocks.flatMap((known) => {
    const { x, y } = at(known);
    const status = statuses.get(known)!;
    const heads = frame.nodes.map(({ id }) => id).filter((id) => lastUp(frame, id).node(id).view!.head === known.hash);
    const holders = heads.length > 3 ? `all ${heads.length}` : heads.join(" ");
    const side = rowOf(known) === rows[0] ? -1 : 1;
    const label = status === "discarded" || status === "proposed" ? status : frame.nodes.length > 1 && holders;
    const art = label && (
      <>
        {heads.length > 0 && <path class="solid" data-tone="leading" d={`M0 ${-17 * side}l7 ${8 * side}h-14z`} />}
        <Words
          text={label}
          tone={TONES[status === "final" ? "held" : status]}
          size={heads.length > 0 ? 14 : 13}
          isBold
        />
      </>
    );
    const labelY = y + side * (height / 2 + (heads.length > 0 ? 21 : 13));
    return [
      ...(known.parent === undefined ? [] : [link(known.hash, at(known.parent), { x, y }, width, height, status)]),
      { key: known.hash, x, y, ...block(moment, known, status, width, height) },
      { key: `${known.hash} label`, name: "label", x, y: labelY, width: 74, height: 20, art },
      ...(status === "final" ? [{ key: `${known.hash} final`, x, y: y + height / 2 + 14, ...FINAL }] : []),
    ];
  });
  const payment = blocks.findIndex(({ transactions }) => transactions.length > 0);
  const later = blocks.slice(payment + 1);
  if (!isAbout("confirmations") || later.length === 0) return figures;
  const [left, right] = [at(later[0]!).x - width / 2, at(later.at(-1)!).x + width / 2];
  return [...figures, brace(left, right, top + height + 8, `${later.length} confirmations`, "good")];
}

/** Joins a block to its parent. A branch leaves the parent's lower edge. */
function link(key: string, from: Point, to: Point, width: number, height: number, status: BlockStatus): Figure {
  const end = to.x - width / 2;
  const isFork = from.y !== to.y;
  const size = isFork ? 30 : Math.min(30, to.x - from.x - width + 2);
  const x = isFork ? end - 18 : (from.x + to.x) / 2;
  const tone = status === "discarded" ? "bad" : "plain";
  const path = isFork
    ? `M${from.x} ${from.y + height / 2}V${to.y - 16}q0 16 16 16H${x - 0.42 * size}`
    : `M${from.x + width / 2} ${to.y}H${x - 0.42 * size}`;
  const art = (
    <>
      <Stroke path={`${path}M${x + 0.42 * size} ${to.y}H${end}`} tone={tone} width={3} />
      <Icon icon={Link2} x={x} y={to.y} size={size} tone={tone} />
    </>
  );
  return scenery(`link ${key}`, from, to, art);
}

function block(
  { frame, beat }: Moment<ChainView>,
  known: KnownBlock,
  status: BlockStatus,
  width: number,
  height: number,
): Sketch {
  const tone = TONES[status];
  const title = known.height === 0 ? "start" : `block ${known.height}`;
  const payee = known.transactions
    .flatMap((each) => paymentOf(each) ?? [])[0]
    ?.payee.split(" ")
    .at(-1);
  const hasHashes = !beat.hidden.has("latest hashes");
  const isLarge = height > 100;
  // A hash has the same colour wherever it appears, so that the eye finds it again in the next block.
  const hashOf = (label: string, of: KnownBlock, y: number) => (
    <>
      <Panel y={y} width={width - 6} height={19} radius={5} tone={ownerTone(blocksOf(frame).indexOf(of))} />
      <Words text={`${label} ${shortOf(of.hash)}`} y={y} size={width > 120 ? 15 : 13} />
    </>
  );
  const middle = hasHashes ? -12 : 10;
  const icon = hasHashes && height < 140 ? 24 : 40;
  const art = (
    <>
      <Panel
        width={width}
        height={height}
        radius={7}
        tone={status === "held" ? "plain" : tone}
        look={status === "discarded" ? "dashed" : undefined}
      />
      <Panel y={12 - height / 2} width={width} height={24} radius={7} tone={tone} look="solid" />
      <Words
        text={title}
        y={12 - height / 2}
        size={width > 120 ? 16 : 13}
        tone="inverse"
        isBold
        isStruck={status === "discarded"}
      />
      {payee === undefined ? (
        <Icon icon={Box} y={isLarge ? middle : 12} size={isLarge ? icon + 10 : 17} tone="quiet" />
      ) : (
        <>
          {isLarge && <Icon icon={CircleDollarSign} y={middle - 10} size={icon} tone="trying" isFilled />}
          <Words
            text={`to ${payee}`}
            y={isLarge ? middle + icon / 2 + 1 : 12}
            size={isLarge ? fitted(`to ${payee}`, width - 6, 17) : 13}
            isBold
            isStruck={status === "discarded"}
          />
        </>
      )}
      {isLarge && hasHashes && known.parent && hashOf("prev", known.parent, height / 2 - 35)}
      {isLarge && hasHashes && hashOf("hash", known, height / 2 - 13)}
      {status === "discarded" && <Badge icon={X} x={width / 2 - 2} y={-height / 2 + 30} size={22} tone="bad" />}
    </>
  );
  return { name: "block", width, height, art };
}
