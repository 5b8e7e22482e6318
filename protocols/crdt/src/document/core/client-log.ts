/** Finds the items of a document by client and clock. */

/**
 * The numbers of all items that one client has created, sorted by clock. `id` is the client's Yjs id, and `index` is
 * the small number that stands for it in the store's columns.
 */
export class ClientLog {
  readonly id: number;
  readonly index: number;
  /** Whether this replica writes, or has written, with this id. */
  isOwn: boolean = false;
  items: Int32Array = new Int32Array(2);
  count: number = 0;
  /**
   * The clock that the client's next character or element will have. All lower clocks are known, so this is the
   * client's entry in the state vector.
   */
  next: number = 0;
  /** The index in `items` that the last search found. The next search tries it first. */
  hint: number = 0;
  /**
   * The number of the last transaction that added items to this log, and the value of `next` before that transaction
   * (`before`).
   */
  stamp: number = 0;
  before: number = 0;
  /**
   * The number of the last transaction that deleted items of this client, and the deleted ranges as pairs of clock and
   * length (`deletes`).
   */
  deleteStamp: number = 0;
  deletes: number[] = [];

  constructor(id: number, index: number) {
    this.id = id;
    this.index = index;
  }
}
