/** A point-in-time view of the tree, which can be read row by row while the tree keeps changing. */

import type { DataTree, FullRecord, TreeReader } from "./data-tree.ts";

export class TreeSnapshot implements TreeReader {
  private readonly tree: DataTree;
  private readonly stop: () => void;
  /**
   * Number of rows in the tree's node table when this snapshot of the tree began. Rows that are added later are not
   * part of it.
   */
  private readonly end: number;
  /** The next row to read. */
  private row = 0;
  /**
   * Saved copies of the nodes that changed after this snapshot of the tree began, but before {@link next} reached them.
   * The key is the node's row in the table. The value is undefined if that row was unused.
   */
  private readonly kept = new Map<number, FullRecord | undefined>();

  constructor(tree: DataTree) {
    this.tree = tree;
    this.end = tree.nodes.size;
    this.stop = tree.open(this);
  }

  keep(row: number): void {
    if (row < this.row || row >= this.end || this.kept.has(row)) return;
    const isFree = this.tree.nodes.pathAt(row) === undefined;
    this.kept.set(row, isFree ? undefined : this.tree.record(row));
  }

  get isDone(): boolean {
    return this.row >= this.end;
  }

  /** Returns the node in the next row; undefined if the row was free. */
  next(): FullRecord | undefined {
    const row = this.row++;
    if (this.kept.has(row)) {
      const record = this.kept.get(row);
      this.kept.delete(row);
      return record;
    }
    return this.tree.nodes.pathAt(row) === undefined ? undefined : this.tree.record(row);
  }

  close(): void {
    this.stop();
  }
}
