/** The types of the responses that views send to the status page. */

/** The beginning of a value: as text, or in hexadecimal if it is not text. A large value has neither. */
export interface Preview {
  readonly bytes: number;
  readonly text?: string;
  readonly hex?: string;
}

/** A key, a znode, or a prefix of many keys. A znode that the client may not read has only its path. */
export interface Entry {
  readonly path: string;
  /** A preview of the entry's value. Absent if the entry is a prefix. */
  readonly value?: Preview;
  /** The revision or zxid of the entry's last change. */
  readonly revision?: string;
  /** The lease or session that owns the entry. The entry is deleted when that ends. */
  readonly owner?: string;
  /** Number of the keys with this prefix, or of the children of this znode. */
  readonly children?: number;
}

/** One page of the keys with a prefix, or of the children of a znode. */
export interface Listing {
  readonly entries: readonly Entry[];
  /** Number of keys or children on all pages. */
  readonly total: number;
  readonly isSorted: boolean;
  /** The value to pass as `from` to get the next page, if there is one. */
  readonly next?: string | undefined;
}

/** The metadata of a key or a znode. */
export interface Details {
  /** Size of the value. */
  readonly bytes: number;
  readonly revision: string;
  /** Further metadata to display, as a map from label to text. */
  readonly fields: Readonly<Record<string, string>>;
}

export interface Change {
  readonly type: "created" | "changed" | "deleted";
  readonly path: string;
  readonly revision: string;
  readonly value?: Preview | undefined;
}

/** One update of a watch on the status page: the changes since the previous update, oldest first. */
export interface Changes {
  readonly changes: readonly Change[];
  /** Whether further changes may have been left out. */
  readonly isIncomplete: boolean;
}

/** A client that holds a lock or waits for it. */
export interface Participant {
  /** The value that the client stored with its entry, or "" if there is none. */
  readonly name: string;
  /** The client's lease or session. */
  readonly owner: string;
}

export interface Lock {
  readonly name: string;
  readonly mode: "exclusive" | "shared";
  readonly holders: readonly Participant[];
  /** The waiting clients, in the order in which they will get the lock. */
  readonly waiters: readonly Participant[];
  /** Number of participants that are not listed. */
  readonly more: number;
}

export interface LockListing {
  readonly locks: readonly Lock[];
  /** The value to pass as `from` to get the next page, if there is one. */
  readonly next?: string | undefined;
}
