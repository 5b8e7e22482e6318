/** The shape of each stance, the same in the field, on the curve, in the lists and in the legend. */

import type { ComponentChildren } from "preact";

import type { Stance } from "./topic.ts";

export type Mark = Stance | "down" | "paused";

/** The outline of a mark with the radius `r`, as a part of a path that follows a move to its centre. */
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
