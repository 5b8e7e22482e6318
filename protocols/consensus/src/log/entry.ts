/** Log entries, cluster configurations and snapshot metadata, with their encodings. All engines share these types. */

import {
  bytes,
  type Codec,
  decode,
  list,
  MalformedInput,
  type NodeId,
  oneOf,
  struct,
  text,
  uint,
  uintBelow,
} from "@quorate/kernel";

/** A position in the log. The first entry has index 1; 0 is the position before it. */
export type Index = number;

/** Raft's term, Zab's epoch, or the round of a Paxos ballot. Every new leader has a higher one. */
export type Term = number;

/**
 * - `command`: bytes for the state machine.
 * - `noop`: appended by a new leader to commit entries of earlier ones (Raft §5.4.2, §8), or to fill a gap (Paxos).
 * - `configuration`: an encoded {@link Configuration}.
 * - `seal`: ends the log. Entries after it have no effect. Its bytes describe how the service continues.
 */
type EntryKind = "command" | "noop" | "configuration" | "seal";

export interface Entry {
  readonly term: Term;
  readonly kind: EntryKind;
  /**
   * The entry's payload, as received from the client or another node. It is never modified, and is copied only if
   * necessary.
   */
  readonly data: Uint8Array;
}

/**
 * The cluster's members and their roles. During joint consensus (Raft §6), a decision needs both a majority of `voters`
 * and a majority of `outgoing`, the previous voters. At other times `outgoing` is empty. The functions in
 * membership/changes.ts keep all lists sorted.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  /**
   * Members that receive the log without voting. A voter that becomes a learner is listed here and in `outgoing`, and
   * votes until the joint change ends.
   */
  readonly learners: readonly NodeId[];
  /** Learners that the leader makes voters once they have caught up. */
  readonly promotable: readonly NodeId[];
  /**
   * Former members. Their names are never used again. A node that returned under its old name with an empty disk would
   * have forgotten its vote, and could vote twice in one term.
   */
  readonly removed: readonly NodeId[];
  /** Address and priority of the members that do not have the defaults. */
  readonly traits: readonly Traits[];
}

/** The address and priority of a member. */
export interface Traits {
  readonly node: NodeId;
  /** How other nodes reach the member, in the driver's format; `""` if the driver does not need it. */
  readonly address: string;
  /**
   * Leadership moves to the healthy member of the highest priority. The default is 1; a member of priority 0 never
   * leads.
   */
  readonly priority: number;
}

/** A snapshot's metadata: everything that a log needs in order to continue after the snapshot. */
export interface SnapshotMeta {
  /**
   * Index of the last entry that the snapshot covers (Raft's `lastIncludedIndex`). `term` is that entry's term
   * (`lastIncludedTerm`).
   */
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** Index of the entry that contains `configuration`, or 0 for the initial configuration. */
  readonly configurationIndex: Index;
  /** Whether the snapshot covers a `seal`, the entry that ends a log. */
  readonly sealed: boolean;
  /**
   * In a log that can switch engines, says which engine was in use at `index`. Undefined for a log with a fixed engine.
   */
  readonly generation?: Generation;
}

/**
 * Identifies a stretch of the log that one engine has written. Each switch to another engine starts a new generation.
 */
export interface Generation {
  /** Increases by one with each change of the engine. The first is 1. */
  readonly number: number;
  readonly engine: string;
}

/** Size limits count each entry as its data plus this many bytes, which account for its term, kind and lengths. */
const OVERHEAD_BYTES = 16;

export function entryBytes(entry: Entry): number {
  return entry.data.length + OVERHEAD_BYTES;
}

/** Whether two entries have the same term, kind and bytes. */
export function sameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.term !== b.term || a.kind !== b.kind || a.data.length !== b.data.length) return false;
  return a.data === b.data || a.data.every((byte, i) => byte === b.data[i]);
}

export function totalBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}

/**
 * Upper bound on indices and terms in received messages. It leaves the receiver room to increment them without
 * overflow.
 */
export const ORDINALS: number = 2 ** 48;
export const ordinal: Codec<number> = uintBelow(ORDINALS);

const anyEntryCodec = struct<Entry>({
  term: uint,
  kind: oneOf(["command", "noop", "configuration", "seal"]),
  data: bytes,
});

/**
 * Encodes an entry. Reading also checks that a configuration entry can be decoded, because a malformed one would make
 * the log unusable.
 */
const entryCodec: Codec<Entry> = {
  write: (writer, entry) => anyEntryCodec.write(writer, entry),
  read(reader) {
    const entry = anyEntryCodec.read(reader);
    if (entry.kind === "configuration") decode(configurationCodec, entry.data);
    return entry;
  },
};

export const entriesCodec: Codec<readonly Entry[]> = list(entryCodec);

export const configurationCodec: Codec<Configuration> = struct<Configuration>({
  voters: list(text),
  outgoing: list(text),
  learners: list(text),
  promotable: list(text),
  removed: list(text),
  traits: list(struct<Traits>({ node: text, address: text, priority: uint })),
});

const plainMetaCodec = struct<Omit<SnapshotMeta, "sealed" | "generation">>({
  index: uint,
  term: uint,
  configuration: configurationCodec,
  configurationIndex: uint,
});

const generationCodec: Codec<Generation> = struct<Generation>({ number: uint, engine: text });

/** Flag bits in the byte that follows a snapshot's basic metadata. */
const SEALED = 1;
const HAS_GENERATION = 2;

export const snapshotMetaCodec: Codec<SnapshotMeta> = {
  write(writer, meta) {
    const { sealed, generation } = meta;
    plainMetaCodec.write(writer, meta);
    writer.byte((sealed ? SEALED : 0) | (generation === undefined ? 0 : HAS_GENERATION));
    if (generation !== undefined) generationCodec.write(writer, generation);
  },
  read(reader) {
    const meta = plainMetaCodec.read(reader);
    const flags = reader.byte();
    if (flags > (SEALED | HAS_GENERATION)) throw new MalformedInput("unknown flags of a snapshot");
    const sealed = (flags & SEALED) !== 0;
    if ((flags & HAS_GENERATION) === 0) return { ...meta, sealed };
    return { ...meta, sealed, generation: generationCodec.read(reader) };
  },
};
