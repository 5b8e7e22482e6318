/** Shows a moment of a story: the figures that its scene draws, and its messages, as large as the screen allows. */

import type { ComponentChildren } from "preact";

import { type Size, useSize } from "../stage/picture.tsx";
import { arrowsOf } from "./arrows.tsx";
import type { Figure } from "./figure.tsx";
import { visibleCards } from "./simulate-story.ts";
import { type Beat, cardText, type Moment } from "./story.ts";

/** The range of widths for which the scenes lay out their figures. */
export const WIDTHS = { narrowest: 360, widest: 840 } as const;
/** A picture with few figures is enlarged by at most this factor. */
const MAX_ZOOM = 1.8;
const MARGIN = 2;

interface StoryPictureProps {
  readonly beat: Beat;
  /** The virtual time on screen. It may lie outside the step, which then shows its beginning or its end. */
  readonly clockMs: number;
}

export function StoryPicture({ beat, clockMs }: StoryPictureProps): ComponentChildren {
  const [box, size] = useSize();
  return (
    <div class="picture" ref={box}>
      {size !== undefined && <Drawing beat={beat} clockMs={clockMs} size={size} />}
    </div>
  );
}

function Drawing({ beat, clockMs, size }: StoryPictureProps & { readonly size: Size }): ComponentChildren {
  const width = Math.max(WIDTHS.narrowest, Math.min(WIDTHS.widest, size.width / 1.15));
  const moment = momentOf(beat, clockMs, width);
  const figures = figuresOf(moment);
  return (
    <svg class="drawing" width={size.width} height={size.height} role="img" aria-label={descriptionOf(moment)}>
      <g class="glides" style={{ transform: cameraOf(figures, size) }}>
        {figures.map(({ key, name, x, y, height, art, isScenery }) => (
          <g
            key={key}
            class={isScenery || name === "message" ? undefined : "glides"}
            data-figure={name}
            style={{ transform: `translate(${x}px, ${y}px)` }}
          >
            {/* The key changes with the size, so that a figure which becomes the subject appears anew. */}
            <g key={isScenery ? 0 : height} class={isScenery ? undefined : "appears"}>
              {art}
            </g>
          </g>
        ))}
      </g>
    </svg>
  );
}

export function momentOf(beat: Beat, clockMs: number, width: number): Moment {
  const atMs = Math.min(beat.toMs, Math.max(beat.fromMs, clockMs));
  const subjects = beat.step.about.split(" ");
  return {
    beat,
    clockMs,
    frame: beat.session.frame.at(atMs),
    cards: visibleCards(beat, atMs),
    width,
    isWide: width >= 600,
    isAbout: (name) => subjects.includes(name),
  };
}

/** Returns all figures of a moment, from back to front. */
export function figuresOf(moment: Moment): readonly Figure[] {
  const drawn = moment.beat.scene.draw(moment);
  const all = [...drawn, ...arrowsOf(moment, drawn)];
  return [...all.filter(({ isScenery }) => isScenery), ...all.filter(({ isScenery }) => !isScenery)];
}

/** Returns the CSS transform that centres the figures in a box, and makes them fill it. */
function cameraOf(figures: readonly Figure[], { width, height }: Size): string {
  // The figures are laid out around x = 0, which stays in the middle so that the actors do not sway from step to step.
  const reach = Math.max(...figures.map((each) => Math.abs(each.x) + each.width / 2)) + MARGIN;
  const top = Math.min(...figures.map((each) => each.y - each.height / 2)) - MARGIN;
  const bottom = Math.max(...figures.map((each) => each.y + each.height / 2)) + MARGIN;
  // A phone has no width to spare, but on a larger screen the figures keep their distance from the edges.
  const padding = Math.max(0, Math.min(24, (width - 400) / 10));
  const zoom = Math.min(MAX_ZOOM, (width - 2 * padding) / (2 * reach), (height - padding / 2) / (bottom - top));
  return `translate(${width / 2}px, ${(height - zoom * (top + bottom)) / 2}px) scale(${zoom})`;
}

/** Describes a moment for screen readers. Actors in the same state are named together, and a crowd is only counted. */
function descriptionOf({ beat, cards }: Moment): string {
  const { cast } = beat.scene;
  const nameOf = (id: string): string => cast?.[id]?.name ?? id;
  const groups = new Map<string, readonly string[]>();
  for (const [id, card] of cards) groups.set(cardText(card), [...(groups.get(cardText(card)) ?? []), nameOf(id)]);
  const states = [...groups].map(([text, names]) => {
    return `${cast === undefined ? `${names.length} of ${cards.size} servers` : names.join(", ")}: ${text || "present"}.`;
  });
  const messages = (cast === undefined ? [] : beat.trips).map(({ from, to, label, isLost }) => {
    return `${nameOf(from)} sends ${nameOf(to)} "${label}"${isLost ? ", which is lost" : ""}.`;
  });
  return [...states, ...new Set(messages)].join(" ");
}
