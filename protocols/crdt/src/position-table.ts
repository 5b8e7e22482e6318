/**
 * Interns a replica's positions, so that the replica has one object for each of them. Every delta spells out the whole
 * paths of its positions. Without this table, a replica would keep a separate copy of the path from each delta.
 */

import { Leaf, type Store } from "./causal/stores.ts";
import { pathTo, Position, type Positioned, type Step } from "./position.ts";

/** The least number of new positions between two sweeps, so that a small list is not swept at every edit. */
const MIN_GROWTH = 1024;

export class PositionTable {
  /** The positions by {@link contentOf}. With each position, the map also has all of its ancestors. */
  private readonly known = new Map<string, Position>();
  private lastSerial = 0;
  /** The size of `known` at which the next sweep is due. */
  private sweepAt = MIN_GROWTH;

  get size(): number {
    return this.known.size;
  }

  /** Returns the position that a step leads to. The step's parent must be in this table. */
  intern(step: Step): Position {
    const content = contentOf(step);
    let position = this.known.get(content);
    if (position === undefined) this.known.set(content, (position = new Position(step, ++this.lastSerial)));
    return position;
  }

  /**
   * Returns this table's object for a position that a sweep may have dropped. That happens when an application keeps
   * the handle of a removed element, and later writes through it.
   */
  restore(position: Position): Position {
    if (this.known.get(contentOf(position)) === position) return position;
    let parent: Position | undefined;
    for (const { side, rank, owner, start, offset } of pathTo(position)) {
      parent = this.intern({ parent, side, rank, owner, start, offset });
    }
    return parent!;
  }

  /**
   * Drops the positions that the state no longer uses, such as those of removed elements and rejected messages. A sweep
   * visits the whole state, so it waits until the table has grown by as much as the previous sweep had to visit.
   *
   * Do not call this between decoding a message and joining it, because the message's positions are not in `root` yet.
   */
  sweepIfDue(root: Store): void {
    if (this.known.size < this.sweepAt) return;
    const used = new Set<Position>();
    const keep = (position: Position | undefined): void => {
      for (let at = position; at !== undefined && !used.has(at); at = at.parent) used.add(at);
    };
    let stores = 0;
    const visit = (store: Store): void => {
      stores += 1;
      if (store instanceof Leaf) {
        // The items of other types have no `place`, because applications' values are nested inside the items.
        for (const item of store.items) keep((item as Partial<Positioned>).place);
      } else {
        keep(store.position);
        store.children.forEach(visit);
      }
    };
    visit(root);
    for (const [content, position] of this.known) if (!used.has(position)) this.known.delete(content);
    this.sweepAt = 2 * used.size + stores + MIN_GROWTH;
  }
}

/**
 * Identifies a step by all of its fields. Its dot would not do, because a damaged message can give a dot another path.
 */
function contentOf({ parent, side, rank, owner, start, offset }: Step): string {
  return [side * (parent?.serial ?? 0), rank, start, offset, owner].join();
}
