/**
 * Snapshots of a store: its log up to a revision, without what compaction has made unreadable, and
 * its leases. Opening one copies nothing, since the log is append-only and nothing is removed while
 * a snapshot is open.
 */

import { PADDING, type RowSink, type RowSource } from "@quorate/consensus";
import {
  type Codec,
  decode,
  list,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { binaryOf } from "../wire/binary.ts";
import { type Alarm, alarmsCodec } from "./alarms.ts";
import { type AuthState, authStateCodec } from "./auth/auth-table.ts";
import { isReadable } from "./compaction.ts";
import { Keyspace } from "./keyspace.ts";
import { type Lease } from "./leases.ts";
import { preparedCodec, type PreparedWork } from "./prepared.ts";

const FORMAT = 1;
/** Kinds of rows. Stored on disks: append, never renumber. */
const KIND = { leases: 2, change: 3, prepared: 5, auth: 6, alarms: 7 } as const;
const DELETED = 1;

/** Maximum number of unreadable changes to skip in one step. */
const EXAMINED_CHANGES = 8192;
const LEASES_PER_ROW = 1000;

interface Header {
  readonly revision: number;
  /** One more than the compacted revision, which may be -1. */
  readonly compacted: number;
  readonly history: number;
}

const headerCodec: Codec<Header> = struct<Header>({
  revision: uint,
  compacted: uint,
  history: uint,
});

type LeaseRow = Pick<Lease, "id" | "ttl" | "renewals">;
const leasesCodec: Codec<readonly LeaseRow[]> = list(
  struct<LeaseRow>({ id: text, ttl: uint, renewals: uint }),
);

interface Totals {
  readonly changes: number;
  readonly digest: number;
}

const totalsCodec: Codec<Totals> = struct<Totals>({ changes: uint, digest: uint });

/** Writes the leases of a store, then prepared transactions, then users and roles, then the changes in order. */
export class KeyspaceRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly keyspace: Keyspace;
  private readonly revision: number;
  private readonly compactRevision: number;
  private readonly leases: readonly Lease[];
  private readonly prepared: PreparedWork[];
  /** `undefined` once it is written, or if there are no users and roles. */
  private auth: AuthState | undefined;
  /** Those that are not written yet. */
  private alarms: readonly Alarm[];
  private readonly digest: number;
  private nextLease = 0;
  /** Position of the next change: segment of the log, and slot in it. */
  private segment = 0;
  private slot = 0;
  private changes = 0;
  /** Number of unreadable changes skipped in this step. */
  private examined = 0;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.revision = keyspace.revision;
    this.compactRevision = keyspace.compactRevision;
    this.leases = keyspace.leases.list();
    this.prepared = [...keyspace.prepared.list()];
    this.auth = keyspace.auth.digest() === 0 ? undefined : keyspace.auth.state;
    this.alarms = keyspace.alarms.all;
    this.digest = keyspace.digest();
    keyspace.pins++;
  }

  writeHeader(writer: Writer): void {
    const { revision, compactRevision } = this;
    const history = this.keyspace.history >>> 0;
    headerCodec.write(writer, { revision, compacted: compactRevision + 1, history });
  }

  writeRow(writer: Writer): number | undefined {
    if (this.nextLease < this.leases.length) {
      const end = this.nextLease + LEASES_PER_ROW;
      leasesCodec.write(writer, this.leases.slice(this.nextLease, end));
      this.nextLease = end;
      return KIND.leases;
    }
    const work = this.prepared.pop();
    if (work !== undefined) {
      preparedCodec.write(writer, work);
      return KIND.prepared;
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
    for (; this.examined < EXAMINED_CHANGES; this.examined++) {
      const segment = this.keyspace.log.segments[this.segment];
      if (segment !== undefined && this.slot === segment.count) {
        this.segment++;
        this.slot = 0;
      } else if (segment === undefined || segment.modAt(this.slot) > this.revision) {
        return undefined;
      } else {
        const slot = this.slot++;
        if (!isReadable(segment, slot, this.compactRevision)) continue;
        this.writeChange(writer, slot);
        return KIND.change;
      }
    }
    this.examined = 0;
    return PADDING;
  }

  private writeChange(writer: Writer, slot: number): void {
    const segment = this.keyspace.log.segments[this.segment]!;
    const version = segment.versionAt(slot);
    writer.byte(version === 0 ? DELETED : 0);
    uint.write(writer, segment.modAt(slot));
    uint.write(writer, segment.subAt(slot));
    segment.writeKey(slot, writer);
    if (version > 0) {
      uint.write(writer, segment.createAt(slot));
      uint.write(writer, version);
      text.write(writer, segment.leaseAt(slot));
      writer.raw(segment.valueAt(slot));
    }
    this.changes++;
  }

  writeEnd(writer: Writer): void {
    totalsCodec.write(writer, { changes: this.changes, digest: this.digest });
  }

  close(): void {
    this.keyspace.pins--;
  }
}

/** Builds a store from a snapshot. */
export class KeyspaceReader implements RowSink {
  readonly format: number = FORMAT;
  readonly keyspace: Keyspace = new Keyspace();
  private revision = 0;
  private changes = 0;
  private lastRevision = 0;
  private lastSub = -1;

  readHeader(reader: Reader): void {
    const { revision, compacted, history } = headerCodec.read(reader);
    this.revision = revision;
    this.keyspace.compactRevision = compacted - 1;
    this.keyspace.history = history | 0;
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === KIND.change) return this.readChange(reader);
    if (kind === KIND.prepared) {
      // What was decoded refers to bytes that are overwritten later.
      const work = reader.take(reader.left).slice();
      return this.keyspace.prepared.add(decode(preparedCodec, work));
    }
    if (kind === KIND.auth) return this.keyspace.auth.restore(authStateCodec.read(reader));
    if (kind === KIND.alarms) {
      this.keyspace.alarms.all = alarmsCodec.read(reader);
      return;
    }
    if (kind !== KIND.leases)
      throw new MalformedInput("a row has an unknown kind of a later release");
    for (const { id, ttl, renewals } of leasesCodec.read(reader)) {
      if (this.keyspace.leases.get(id) !== undefined)
        throw new MalformedInput("a lease occurs twice");
      this.keyspace.leases.grant(id, ttl, renewals);
    }
  }

  private readChange(reader: Reader): void {
    const { keyspace } = this;
    const deleted = reader.byte() === DELETED;
    const revision = uint.read(reader);
    const sub = uint.read(reader);
    const isLater =
      revision > this.lastRevision || (revision === this.lastRevision && sub > this.lastSub);
    if (!isLater || revision > this.revision) throw new MalformedInput("changes are out of order");
    this.lastRevision = revision;
    this.lastSub = sub;
    this.changes++;
    const key = binaryOf(reader.take(uint.read(reader)));
    if (deleted) {
      const value = new Uint8Array(0);
      keyspace.record({ key, revision, sub, create: 0, version: 0, lease: "", value });
      return;
    }
    const create = uint.read(reader);
    const version = uint.read(reader);
    const lease = text.read(reader);
    if (version === 0) throw new MalformedInput("a put has version 0");
    // The log copies the value.
    const value = reader.take(reader.left);
    keyspace.record({ key, revision, sub, create, version, lease, value });
  }

  readEnd(reader: Reader): void {
    const { changes, digest } = totalsCodec.read(reader);
    this.keyspace.revision = this.revision;
    if (changes !== this.changes || digest !== this.keyspace.digest()) {
      throw new MalformedInput("the rows do not match the totals");
    }
  }
}
