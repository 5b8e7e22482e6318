/** Draws a moment of a story: a card for each actor, and a labelled arrow for each message that the step is about. */

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { Arrows } from "./arrows.tsx";
import type { Box } from "./geometry.ts";
import { type Beat, visibleCards } from "./performance.ts";
import { type Card, cardText, type Row } from "./story.ts";

interface StoryPictureProps {
  readonly beat: Beat;
  /** The virtual time on screen. It may lie outside the step, which then shows its beginning or its end. */
  readonly clockMs: number;
}

export function StoryPicture({ beat, clockMs }: StoryPictureProps): ComponentChildren {
  const { cast } = beat.scene;
  const atMs = Math.min(beat.toMs, Math.max(beat.fromMs, clockMs));
  const cards = visibleCards(beat, atMs);
  const before = visibleCards(beat, beat.fromMs);
  const floor = useRef<HTMLDivElement>(null);
  const boxes = useBoxes(floor);
  return (
    <div class="picture">
      <div class={cast === undefined ? "floor crowd" : "floor"} ref={floor}>
        {[...cards].map(([id, card], i) => {
          const { at = placeInCrowd(i), name = id } = cast?.[id] ?? {};
          const [x, y] = cards.size === 1 && cast !== undefined ? [0.5, 0.5] : at;
          return (
            <div
              key={id}
              class={`actor ${card.tone ?? ""}${card.role === "crashed" ? " down" : ""}`}
              data-actor={id}
              style={{ "--x": x, "--y": y }}
              role="img"
              aria-label={`${name}: ${cardText(card)}`}
            >
              {cast === undefined ? (
                card.tone === "good" && "✓"
              ) : (
                <Face name={name} card={card} before={before.get(id)} />
              )}
            </div>
          );
        })}
        <Arrows beat={beat} frame={beat.session.frame.at(atMs)} clockMs={clockMs} boxes={boxes} />
      </div>
    </div>
  );
}

const CROWD = { columns: 8, rows: 5 };

/** Places the dots in a grid. The first one, with which the story begins, is in the middle. */
function placeInCrowd(i: number): readonly [number, number] {
  const { columns, rows } = CROWD;
  const cell = (i + Math.floor((columns * rows - 1) / 2)) % (columns * rows);
  return [(cell % columns) / (columns - 1), Math.floor(cell / columns) / (rows - 1)];
}

/** Measures the cards after each drawing, because the browser lays them out and the arrows have to end at their edges. */
function useBoxes(floor: { readonly current: HTMLElement | null }): ReadonlyMap<string, Box> {
  const [boxes, setBoxes] = useState<readonly (readonly [string, Box])[]>([]);
  useLayoutEffect(() => {
    const element = floor.current!;
    const measure = (): void => {
      const origin = element.getBoundingClientRect();
      const now = Array.from(element.querySelectorAll<HTMLElement>(".actor"), (actor) => {
        const { left, top, width, height } = actor.getBoundingClientRect();
        const [x, y] = [left - origin.left + width / 2, top - origin.top + height / 2];
        return [actor.dataset["actor"]!, { x, y, width, height }] as const;
      });
      if (JSON.stringify(now) !== JSON.stringify(boxes)) setBoxes(now);
    };
    measure();
    addEventListener("resize", measure);
    return () => removeEventListener("resize", measure);
  });
  return new Map(boxes);
}

interface FaceProps {
  readonly name: string;
  readonly card: Card;
  /** The card as it was when the step began. Values that are new since then are highlighted. */
  readonly before: Card | undefined;
}

function Face({ name, card, before }: FaceProps): ComponentChildren {
  return (
    <>
      <p class="who">
        <b>{name}</b> <span>{card.role}</span>
      </p>
      {card.rows?.map((row) => (
        <Line key={row.label} row={row} before={before?.rows?.find(({ label }) => label === row.label)} />
      ))}
    </>
  );
}

function Line({ row, before }: { readonly row: Row; readonly before: Row | undefined }): ComponentChildren {
  const { label, items, left = 0 } = row;
  return (
    <p class="line">
      <small>{label}</small>
      {items === undefined && (
        <span class="meter">
          <i style={{ width: `${100 * Math.max(0, Math.min(1, left))}%` }} />
        </span>
      )}
      {items?.length === 0 && <span class="item none">empty</span>}
      {items?.map(({ text, tone = "" }, i) => {
        const isNew = before?.items?.some((each) => each.text === text) !== true;
        return (
          <span key={i} class={`item ${tone}${isNew ? " new" : ""}`}>
            {text}
          </span>
        );
      })}
    </p>
  );
}
