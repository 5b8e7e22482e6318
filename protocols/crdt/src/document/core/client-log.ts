/** Finds the items of a document by client and clock. */

/** All items of one client, in clock order. */
export class ClientLog {
  readonly id: number;
  readonly index: number;
  /** Whether this replica writes, or has written, with this id. */
  isOwn: boolean = false;
  items: Int32Array = new Int32Array(2);
  count: number = 0;
  /** The next clock. */
  next: number = 0;
  /** The result of the last search. */
  hint: number = 0;
  /** The last transaction that added items, and the next clock before it. */
  stamp: number = 0;
  before: number = 0;
  /** The last transaction that deleted items, and the ranges: clock and length, in pairs. */
  deleteStamp: number = 0;
  deletes: number[] = [];

  constructor(id: number, index: number) {
    this.id = id;
    this.index = index;
  }
}
