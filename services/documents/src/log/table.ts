/**
 * What an instance can ask of the database that holds the log. PostgreSQL implements this (postgres-tables.ts), and so
 * does the simulator. The main call is the _exchange_: a transaction that may write, and that returns what the instance
 * has not seen yet. Snapshots and large documents travel in calls of their own, which take no lock, so that their size
 * or failure holds up no exchange.
 */

import type { Revocation } from "../state/revocations.ts";

/** An instance that has sent no heartbeat for this long counts as gone. */
export const INSTANCE_MS = 6000;
/**
 * An entry stays in the log for at least this long, even if a snapshot covers it, so that all instances can read it.
 */
export const TRIM_MS = 15_000;
/**
 * An instance that lags by more than this has to start over. An answer must fit into a string, together with a
 * document.
 */
export const ANSWER_BYTES: number = 128 << 20;
/** A document of more than this size is _large_. It is fetched and saved by itself. */
export const LARGE_BYTES: number = 2 << 20;
/** The most names in one page of the backlog. */
export const BACKLOG_NAMES = 64;

/** A command for one document, at its place in the log. */
export interface Entry {
  readonly position: number;
  /** The database's time in milliseconds since 1970. It never falls from one entry to the next. */
  readonly timeMs: number;
  readonly name: string;
  readonly command: Uint8Array;
}

/** A document as it is at the request's `position`. It replaces an earlier snapshot, but never a later one. */
export interface Snapshot {
  readonly name: string;
  /** Whether the `change` hook has yet to confirm some of the document's changes. */
  readonly isUndelivered: boolean;
  readonly state: Uint8Array;
}

export interface TableWrite {
  /** The commands to append. They get consecutive positions. */
  readonly commands: readonly Pick<Entry, "name" | "command">[];
  /**
   * The users and documents of the edits. Nothing is written if one of them was revoked after the request's `epoch`.
   */
  readonly unrevoked: readonly string[];
  readonly revocations: readonly Pick<Revocation, "scope" | "name">[];
  /** Bytes for the other instances. */
  readonly messages: Uint8Array | undefined;
  /** `staying` is the instance's heartbeat, and `leaving` removes it from the running instances. */
  readonly presence: "staying" | "leaving" | undefined;
}

export interface TableRequest extends Pick<UnseenState, "era" | "position"> {
  readonly instance: string;
  /**
   * Whether the instance has a `change` hook. Instances differ in this only during a deployment that adds or retires
   * the hook. An instance with the hook must lead then, because its calls of `replace` and `delete` wait for the
   * leader's export.
   */
  readonly hasHook: boolean;
  /** The epoch of the last revocation that the instance knows. */
  readonly epoch: number;
  /** What to write. The database skips the write if the instance has to start over. */
  readonly write?: TableWrite | undefined;
  /** The documents to return. The list is empty in a request with a `write`. */
  readonly fetch: readonly string[];
  /** Asks for the page of the backlog that follows this name. */
  readonly backlogAfter?: string | undefined;
}

/** A document's last snapshot, if it has one, and all its entries since. */
export interface FetchedDocument {
  readonly state: Uint8Array | undefined;
  readonly entries: readonly Entry[];
}

/** The part of the database's state that the instance has not seen yet. All fields describe the same moment. */
export interface UnseenState {
  /** Changes whenever commits may have been lost. The same position may mean different entries in two eras. */
  readonly era: string;
  /** The end of the log. */
  readonly position: number;
  readonly timeMs: number;
  /**
   * Whether the instance has to start over, because its era has ended or it lags too far. It then gets all revocations,
   * and no entries or messages. Only a request without a `write` is answered in this way.
   */
  readonly isReset: boolean;
  /** The entries of all documents after the request's `position`. */
  readonly entries: readonly Entry[];
  readonly revocations: readonly Revocation[];
  readonly messages: readonly { readonly sender: string; readonly data: Uint8Array }[];
  /**
   * The running instances, with the leader first. That is the oldest one with a `change` hook, or else the oldest of
   * all.
   */
  readonly instances: readonly string[];
  /** The documents of `fetch` in their order. The last ones are left out if the answer gets long. */
  readonly documents: readonly (FetchedDocument | "large")[];
  /**
   * Documents that may need the leader, in the order of their names: those with entries, or with changes for its hook.
   */
  readonly backlog: readonly string[] | undefined;
}

export interface TableAnswer {
  /** The position before the first of the written commands, or undefined if nothing was written. */
  readonly writtenAfter: number | undefined;
  /**
   * What the instance has not seen yet. If the answer to a write leaves this out, the instance reads it in a further
   * call.
   */
  readonly unseen: UnseenState | undefined;
}

export interface SaveRequest extends Pick<UnseenState, "era" | "position"> {
  readonly snapshots: readonly Snapshot[];
}

export interface FetchRequest extends Pick<UnseenState, "era"> {
  readonly name: string;
}

/** A document, and the end of the log at the moment when it was read. */
export interface FetchAnswer extends FetchedDocument, Pick<UnseenState, "position"> {}

/**
 * Calls either `reply` or `fail`, later and within a timeout. A write that has failed may still commit, unless
 * `isDefinite` is set.
 */
export type TableCall<Request, Answer> = (
  request: Request,
  reply: (answer: Answer) => void,
  fail: (reason: string, isDefinite: boolean) => void,
) => void;

/** An instance makes one call of each kind at a time. `save` and `fetch` fail if their era has ended. */
export interface Table {
  readonly exchange: TableCall<TableRequest, TableAnswer>;
  readonly save: TableCall<SaveRequest, void>;
  readonly fetch: TableCall<FetchRequest, FetchAnswer>;
}
