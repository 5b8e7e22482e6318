/**
 * The snapshot format of a store: its leases, the segments of its log up to a revision, and the order of its keys. With
 * these, reading a snapshot needs no searches and hashes no value. Opening a snapshot copies nothing, since the log is
 * append-only and nothing is removed while a snapshot is open. Large values are not part of this format; the replica
 * adds them when it sends a snapshot to another member.
 */

import { PADDING, type RowSink, type RowSource, unknownRow, type Values } from "@quorate/consensus";
import {
  type Codec,
  demand,
  list,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { type Binary } from "../wire/binary.ts";
import { type Alarm, alarmsCodec } from "./alarms.ts";
import { type AuthState, authStateCodec } from "./auth/auth-table.ts";
import { Keyspace } from "./keyspace.ts";
import { type Lease } from "./leases.ts";
import { Segment } from "./segment.ts";
import { columnsCodec, float64s } from "./segment-format.ts";
import { LEAF_KEYS } from "./tree.ts";

const FORMAT = 1;
/** Kinds of rows. They are stored on disks, so never renumber them. Kinds 3 and 5 are reserved. */
const KIND = { leases: 2, auth: 6, alarms: 7, segment: 8, keys: 9 } as const;
/** In rows of this kind, earlier builds stored the keys that a distributed transaction had prepared. */
const PREPARED_KIND = 5;

/** Number of keys that are examined to write one row of the snapshot's key index. */
const KEYS_PER_ROW = 64 * LEAF_KEYS;
const LEASES_PER_ROW = 1000;

interface Header {
  readonly revision: number;
  /** The compacted revision plus one, because that revision may be -1 and the field is unsigned. */
  readonly compacted: number;
  readonly history: number;
}

const headerCodec: Codec<Header> = struct<Header>({ revision: uint, compacted: uint, history: uint });

type LeaseRow = Pick<Lease, "id" | "ttl" | "renewals">;
const leasesCodec: Codec<readonly LeaseRow[]> = list(struct<LeaseRow>({ id: text, ttl: uint, renewals: uint }));

interface Totals {
  readonly changes: number;
  readonly digest: number;
}

const totalsCodec: Codec<Totals> = struct<Totals>({ changes: uint, digest: uint });

/** Writes the leases of a store, then users and roles, then the segments, then the keys. */
export class KeyspaceRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly keyspace: Keyspace;
  private readonly revision: number;
  private readonly compactRevision: number;
  private readonly leases: readonly Lease[];
  /** The users and roles that remain to be written. It is `undefined` once they are written, or if there are none. */
  private auth: AuthState | undefined;
  /** The alarms that remain to be written. */
  private alarms: readonly Alarm[];
  private readonly digest: number;
  private nextLease = 0;
  private nextSegment = 0;
  /** The key at which the next row of keys begins, or `undefined` after the last key. */
  private nextKey: Binary | undefined = "";
  private changes = 0;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.revision = keyspace.revision;
    this.compactRevision = keyspace.compactRevision;
    this.leases = keyspace.leases.list();
    this.auth = keyspace.auth.digest() === 0 ? undefined : keyspace.auth.state;
    this.alarms = keyspace.alarms.all;
    this.digest = keyspace.digest();
    keyspace.holds++;
  }

  writeHeader(writer: Writer): void {
    const { revision, compactRevision } = this;
    const history = this.keyspace.historyHash >>> 0;
    headerCodec.write(writer, { revision, compacted: compactRevision + 1, history });
  }

  writeRow(writer: Writer): number | undefined {
    if (this.nextLease < this.leases.length) {
      const end = this.nextLease + LEASES_PER_ROW;
      leasesCodec.write(writer, this.leases.slice(this.nextLease, end));
      this.nextLease = end;
      return KIND.leases;
    }
    if (this.auth !== undefined) {
      authStateCodec.write(writer, this.auth);
      this.auth = undefined;
      return KIND.auth;
    }
    if (this.alarms.length > 0) {
      alarmsCodec.write(writer, this.alarms);
      this.alarms = [];
      return KIND.alarms;
    }
    const segment = this.keyspace.log.segments[this.nextSegment];
    if (segment !== undefined && segment.modAt(0) <= this.revision) {
      this.nextSegment++;
      const columns = segment.columnsAt(this.revision);
      this.changes += columns.revisions.length;
      columnsCodec.write(writer, columns);
      return KIND.segment;
    }
    return this.nextKey === undefined ? undefined : this.writeKeys(writer, this.nextKey);
  }

  /**
   * Writes one row of the key index, starting at the key `from`. For each key, the row holds the sequence number of its
   * newest change.
   */
  private writeKeys(writer: Writer, from: Binary): number {
    const { tree, log } = this.keyspace;
    const sequences = new Float64Array(KEYS_PER_ROW);
    let [count, examined] = [0, 0];
    this.nextKey = undefined;
    tree.scan(from, undefined, (newest) => {
      if (examined++ === KEYS_PER_ROW) {
        this.nextKey = newest.segment.keyAt(newest.slot);
        return false;
      }
      const place = log.newestAt(newest, this.revision);
      if (place !== undefined) sequences[count++] = place.segment.sequenceAt(place.slot);
      return true;
    });
    // All keys that we examined were created after the snapshot began, so there is nothing to write. Return a padding
    // row instead of searching on, so that a long stretch of such keys does not block the event loop.
    if (count === 0) return PADDING;
    float64s.write(writer, sequences.subarray(0, count));
    return KIND.keys;
  }

  writeEnd(writer: Writer): void {
    totalsCodec.write(writer, { changes: this.changes, digest: this.digest });
  }

  close(): void {
    this.keyspace.holds--;
  }
}

/** Builds a store from a snapshot. */
export class KeyspaceReader implements RowSink {
  readonly format: number = FORMAT;
  readonly keyspace: Keyspace = new Keyspace();
  private revision = 0;
  private changes = 0;
  /** Sequence number, revision and position within that revision of the last change read, to check their order. */
  private lastSequence = 0;
  private lastRevision = 0;
  private lastSub = -1;
  /** Number of keys whose newest change has been read from the snapshot, but which are not in the key index yet. */
  private unindexed = 0;
  private lastKey: Binary | undefined;

  get values(): Values {
    return this.keyspace.values;
  }

  readHeader(reader: Reader): void {
    const { revision, compacted, history } = headerCodec.read(reader);
    this.revision = revision;
    this.keyspace.compactRevision = compacted - 1;
    this.keyspace.historyHash = history | 0;
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === KIND.segment) return this.readSegment(reader);
    if (kind === KIND.keys) return this.readKeys(reader);
    if (kind === PREPARED_KIND) {
      throw new MalformedInput(
        "the snapshot has a prepared distributed transaction, which this release cannot end: run the release that wrote it, end the transaction with quorate tx resolve, and restore a new backup",
      );
    }
    if (kind === KIND.auth) return this.keyspace.auth.restore(authStateCodec.read(reader));
    if (kind === KIND.alarms) {
      this.keyspace.alarms.all = alarmsCodec.read(reader);
      return;
    }
    if (kind !== KIND.leases) throw unknownRow(kind);
    for (const { id, ttl, renewals } of leasesCodec.read(reader)) {
      if (this.keyspace.leases.get(id) !== undefined) throw new MalformedInput("a lease occurs twice");
      this.keyspace.leases.grant(id, ttl, renewals);
    }
  }

  private readSegment(reader: Reader): void {
    const segment = Segment.of(columnsCodec.read(reader));
    demand(this.lastKey === undefined, "a segment follows the keys");
    for (let slot = 0; slot < segment.count; slot++) {
      this.noteChange(segment.modAt(slot), segment.subAt(slot));
      const sequence = segment.sequenceAt(slot);
      demand(Number.isSafeInteger(sequence) && sequence > this.lastSequence, "sequence numbers do not ascend");
      this.lastSequence = sequence;
      if (segment.isNewestAt(slot, Infinity)) this.unindexed++;
    }
    this.keyspace.log.load(segment);
  }

  private readKeys(reader: Reader): void {
    const { keyspace } = this;
    const sequences = float64s.read(reader);
    for (let at = 0; at < sequences.length; at += LEAF_KEYS) {
      const leaf = Array.from(sequences.subarray(at, at + LEAF_KEYS), (sequence) => {
        const newest = Number.isInteger(sequence) ? keyspace.log.find(sequence) : undefined;
        demand(newest?.segment.isNewestAt(newest.slot, Infinity) === true, "a key refers to no change");
        const key = newest.segment.keyAt(newest.slot);
        demand(this.lastKey === undefined || this.lastKey < key, "keys do not ascend");
        this.lastKey = key;
        return { key, newest };
      });
      keyspace.index(leaf);
    }
    this.unindexed -= sequences.length;
  }

  private noteChange(revision: number, sub: number): void {
    const isLater = revision > this.lastRevision || (revision === this.lastRevision && sub > this.lastSub);
    if (!isLater || revision > this.revision) throw new MalformedInput("changes are out of order");
    this.lastRevision = revision;
    this.lastSub = sub;
    this.changes++;
  }

  readEnd(reader: Reader): void {
    const { changes, digest } = totalsCodec.read(reader);
    this.keyspace.revision = this.revision;
    if (changes !== this.changes || this.unindexed !== 0 || digest !== this.keyspace.digest()) {
      throw new MalformedInput("the rows do not match the totals");
    }
  }
}
