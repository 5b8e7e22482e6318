/**
 * The Previous and Next buttons of a paged list. A response only has a cursor for the next page, so the cursors of
 * earlier pages are remembered here.
 */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

export interface Pages {
  /** The cursor at which the current page starts, or "" for the first page. */
  readonly from: string;
  readonly earlier: readonly string[];
  readonly back: () => void;
  readonly forward: (next: string) => void;
}

/**
 * Keeps track of the current page in a list.
 * @param list - Identifies the list. When it changes, paging starts again at the first page.
 */
export function usePages(list: string): Pages {
  const [state, set] = useState({ list, starts: [""] });
  const starts = state.list === list ? state.starts : [""];
  return {
    from: starts.at(-1)!,
    earlier: starts.slice(0, -1),
    back: () => set({ list, starts: starts.slice(0, -1) }),
    forward: (next) => set({ list, starts: [...starts, next] }),
  };
}

interface PagerProps {
  readonly pages: Pages;
  readonly next: string | undefined;
}

export function Pager({ pages, next }: PagerProps): ComponentChildren {
  const { earlier, back, forward } = pages;
  if (earlier.length === 0 && next === undefined) return undefined;
  // Use `aria-disabled` instead of `disabled`, because a disabled button would lose the focus while the next page
  // loads.
  return (
    <span class="pager row">
      <button type="button" aria-disabled={earlier.length === 0} onClick={() => earlier.length > 0 && back()}>
        Previous
      </button>
      Page {earlier.length + 1}
      <button type="button" aria-disabled={next === undefined} onClick={() => next !== undefined && forward(next)}>
        Next
      </button>
    </span>
  );
}
