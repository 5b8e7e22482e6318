/**
 * Holds what a member must remember in order to detect lost data (K21): the state of its own storage, and the latest
 * known state of each other member's storage. This "book" is stored in the same log as the member's votes. So if the
 * votes are lost or rolled back, the book is too, and the other members notice.
 */

import {
  bool,
  type Codec,
  type DiskState,
  diskStateCodec,
  encode,
  earlierRuns,
  type Lineage,
  lineageFields,
  list,
  type NodeId,
  struct,
  text,
} from "@quorate/kernel";

import { HostError } from "../core/errors.ts";
import { decodeRecord } from "../core/group/records.ts";
import { diskIdOf, TAG_BYTES } from "../core/disk-ids.ts";
import type { MemberLog } from "./member-log.ts";

/** The group id that marks this class's own records in the log. Protocol processes have higher ids. */
export const BOOK = 0;
/**
 * After this many records, the `MemberBook` writes a checkpoint of its own accord. Otherwise its records would pile up
 * if no process ever wrote a checkpoint.
 */
const CHECKPOINT_RECORDS = 1000;

/**
 * The whole state of a `MemberBook`. It is small, so every log record holds all of it, and only the last record counts.
 */
interface Page extends Lineage {
  readonly name: NodeId;
  readonly cluster: string;
  readonly isEstablished: boolean;
  readonly rejection: string;
  readonly known: readonly { readonly member: NodeId; readonly disk: DiskState }[];
}

const pageCodec: Codec<Page> = struct<Page>({
  name: text,
  cluster: text,
  ...lineageFields,
  isEstablished: bool,
  rejection: text,
  known: list(struct({ member: text, disk: diskStateCodec })),
});

export class MemberBook {
  readonly name: NodeId;
  /** Identifies the cluster: its name and its founders. */
  readonly cluster: string;
  /** The state of this member's own storage at the current start. */
  disk: DiskState = { directory: randomId(), starts: 0, start: "", position: 0 };
  earlier: Lineage["earlier"] = [];
  /**
   * Whether this storage may take part in the cluster. That requires either that the others have confirmed that this
   * member never had another storage, or that this storage is marked as a replacement.
   */
  isEstablished = false;
  /** The reason why another member found this storage to be outdated, or "". Once set, it is never cleared. */
  rejection = "";
  /** The latest known state of each other member's storage, by disk id. */
  readonly known: Map<NodeId, DiskState> = new Map();

  private log: MemberLog | undefined;
  private records = 0;
  /** Callbacks that wait until the log is durable up to their position. */
  private readonly waiting: { readonly position: number; readonly onSaved: () => void }[] = [];

  constructor(name: NodeId, cluster: string) {
    this.name = name;
    this.cluster = cluster;
  }

  /** The id under which the groups know this storage (`members/disk-ids.ts`). */
  get diskId(): NodeId {
    return diskIdOf({ node: this.name, disk: this.disk });
  }

  /** @throws HostError if the storage belongs to another member. */
  recover(record: Uint8Array): void {
    const page = decodeRecord(pageCodec, record, this.name);
    if (page.name !== this.name || page.cluster !== this.cluster) {
      const reason = `this storage belongs to ${page.name} of the cluster ${page.cluster}, not to ${this.name} of ${this.cluster}. Give each member a storage of its own, and keep \`founders\` and \`cluster\` as they were at the first start`;
      throw new HostError({ code: "unusableData", reason });
    }
    this.disk = page.disk;
    this.earlier = page.earlier;
    this.isEstablished = page.isEstablished;
    this.rejection = page.rejection;
    for (const { member, disk } of page.known) this.known.set(member, disk);
  }

  /**
   * Records in the log that this member has started again. The member must not contact its peers until `onSaved` is
   * called.
   */
  begin(log: MemberLog, onSaved: () => void): void {
    this.log = log;
    const { directory, starts } = this.disk;
    this.earlier = earlierRuns(this, starts + 1, log.durablePosition);
    this.disk = { directory, starts: starts + 1, start: randomId(), position: log.durablePosition };
    this.save(onSaved);
  }

  /**
   * Marks this empty storage as the replacement for a lost one. As after a start, the member must not contact its peers
   * until `onSaved` is called.
   */
  replace(onSaved: () => void): void {
    this.disk = { ...this.disk, directory: `${this.disk.directory}#${randomId()}` };
    this.isEstablished = true;
    this.begin(this.log!, onSaved);
  }

  /** Appends this object's whole state to the log, and calls `onSaved` once the record is durable. */
  save(onSaved: () => void = () => {}): void {
    const log = this.log!;
    this.waiting.push({ position: log.append(BOOK, this.page()), onSaved });
    if (++this.records >= CHECKPOINT_RECORDS) this.checkpoint();
    log.flush();
  }

  /** Replaces this object's earlier log records with a single one, so that the old part of the log can be deleted. */
  checkpoint(): void {
    this.records = 0;
    this.log!.checkpoint(BOOK, [this.page()]);
  }

  onDurable(position: number): void {
    while ((this.waiting[0]?.position ?? Infinity) <= position) this.waiting.shift()!.onSaved();
  }

  private page(): Uint8Array {
    const { name, cluster, disk, earlier, isEstablished, rejection } = this;
    const known = Array.from(this.known, ([member, state]) => ({ member, disk: state }));
    return encode(pageCodec, { name, cluster, disk, earlier, isEstablished, rejection, known });
  }
}

/** Returns 48 random bits in hexadecimal. The ids are short because every message carries two of them. */
function randomId(): string {
  const random = crypto.getRandomValues(new Uint8Array(TAG_BYTES));
  return Array.from(random, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
