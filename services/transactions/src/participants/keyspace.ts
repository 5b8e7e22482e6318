/** A replicated key space of the cluster as a participant. The coordinator accesses the replica on its own node. */

import type { KeyResource } from "@quorate/commit/ledger";

import type { Promised } from "./participant.ts";

/** A single key, or all keys with a prefix. */
export interface KeyRange {
  readonly key: string;
  /** Whether `key` is a prefix. */
  readonly isPrefix: boolean;
}

interface KeyWrite {
  readonly key: string;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The lease whose expiry or revocation deletes the key, or "" for no lease. */
  readonly lease: string;
}

export interface KeyWork {
  /** Keys that were read, with the revision. The transaction aborts if one has changed since. */
  readonly reads: readonly (KeyRange & { readonly revision: number })[];
  readonly writes: readonly KeyWrite[];
}

type KeyValues =
  | { readonly revision: number; readonly kvs: readonly { readonly key: string; readonly value: Uint8Array }[] }
  /** The read was refused because the range is too large. */
  | { readonly refused: string };

export interface Keyspace extends Promised<KeyResource<KeyWork>> {
  /**
   * Reads the latest values. Waits for the outcome of prepared transactions that write the keys. @throws Error without
   * a quorum
   */
  read(range: KeyRange): Promise<KeyValues>;
}
