/**
 * The symbols that show what a node knows about the event or fault that is spreading by gossip. The grid, the chart,
 * the member lists and the legend all use the same symbols.
 */

import type { ComponentChildren } from "preact";

import type { Belief } from "./topic.ts";

export type Mark = Belief | "down" | "paused";

/**
 * Returns the SVG path commands for a symbol with radius `r`. They are relative, and must follow a move to the symbol's
 * centre.
 */
export function outlineOf(mark: Mark, r: number): string {
  const d = 2 * r;
  if (mark === "suspect") return `m0 ${-r}l${r} ${d}h${-d}z`;
  if (mark === "dead") return `m${-r} ${-r}h${d}v${d}h${-d}z`;
  if (mark === "paused") return `m${-r / 2} ${-r}v${d}m${r} 0v${-d}`;
  if (mark === "down") return `m${-r} ${-r}l${d} ${d}m0 ${-d}l${-d} ${d}`;
  const radius = mark === "old" ? r / 2 : r;
  const half = `a${radius} ${radius} 0 0 0`;
  return `m${-radius} 0${half} ${2 * radius} 0${half} ${-2 * radius} 0`;
}

export function Icon({ mark }: { readonly mark: Mark }): ComponentChildren {
  return (
    <svg class="icon" viewBox="0 0 12 12" aria-hidden="true">
      <path class={`mark ${mark}`} d={`M6 6${outlineOf(mark, 5)}`} />
    </svg>
  );
}
