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

/** Whether the leaf has at least one `true` and no concurrent `false`. */
function isUnanimous(store: Store | undefined): boolean {
  const items = (store as Leaf | undefined)?.items ?? [];
  return items.length > 0 && !items.includes(false);
}

/**
 * The shared definition of boolean types in which `false` wins over a concurrent `true`. A `false` is kept as a
 * tombstone until every replica has merged it.
 */
export const noWins: Omit<LeafParts<boolean, never>, "name" | "open"> = {
  item: bool,
  read: isUnanimous,
  isPresent: isUnanimous,
  collects: true,
  /** Clears the leaf if its value is false and all its dots are stable, since an empty leaf is false too. */
  collect(cursor: Cursor, stability: Stability): number {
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
