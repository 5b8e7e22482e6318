/**
 * Flags: false until enabled. If a replica enables a flag while another disables it, enabling wins in `flag`, and
 * disabling in `disableWinsFlag`.
 */

import { bool } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import type { Leaf, Store } from "../causal/stores.ts";
import { Handle, type Stability, hasDots, type LeafParts, leafType, type Type } from "./type.ts";

class FlagHandle extends Handle<boolean> {
  enable(): void {
    this.cursor.replace();
  }

  disable(): void {
    this.cursor.clear();
  }
}

/** Whether there is a `yes` without a concurrent `no`. */
function isUnanimous(store: Store | undefined): boolean {
  const items = (store as Leaf | undefined)?.items ?? [];
  return items.length > 0 && !items.includes(false);
}

/** A leaf of yes and no in which no wins. A no is kept until it is stable. */
export const noWins: Omit<LeafParts<boolean, never>, "name" | "open"> = {
  item: bool,
  read: isUnanimous,
  isPresent: isUnanimous,
  collects: true,
  /** If all dots are stable and the result is no, an empty leaf has the same value. */
  settle(cursor: Cursor, stability: Stability): number {
    const { dots } = cursor.peekLeaf()!;
    const dropped = dots.length;
    if (isUnanimous(cursor.peek()) || !dots.every((dot) => stability.isStable(dot))) return 0;
    cursor.clear();
    return dropped;
  },
};

class DisableWinsHandle extends Handle<boolean> {
  enable(): void {
    this.cursor.replace(true);
  }

  disable(): void {
    this.cursor.replace(false);
  }
}

/** An enable-wins flag. Value: a boolean. */
export const flag: Type<boolean, FlagHandle> = leafType({
  name: "flag",
  read: hasDots,
  open: (type, cursor) => new FlagHandle(type, cursor),
});

/** A disable-wins flag. Value: a boolean. */
export const disableWinsFlag: Type<boolean, DisableWinsHandle> = leafType({
  name: "disableWinsFlag",
  ...noWins,
  open: (type, cursor) => new DisableWinsHandle(type, cursor),
});
