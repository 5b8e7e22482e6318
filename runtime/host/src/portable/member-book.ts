/**
 * What a member must remember to notice lost data (K21): the state of its own storage, and the latest state that each
 * other member has reported of theirs. The book is kept in the log itself, so that it is lost or rolled back together with
 * the votes that it guards.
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

import { HostError } from "../errors.ts";
import { decodeRecord } from "../group/records.ts";
import type { MemberLog } from "./member-log.ts";

/** The id of the book's records in the log. Processes have higher ones. */
export const BOOK = 0;
/** The book is checkpointed after this many records, in case no process ever asks for a checkpoint. */
const CHECKPOINT_RECORDS = 1000;

/** Each record holds the whole book, which is small, so only the last one counts. */
interface Page extends Lineage {
  readonly name: NodeId;
  readonly cluster: string;
  readonly isEstablished: boolean;
  readonly known: readonly { readonly member: NodeId; readonly disk: DiskState }[];
}

const pageCodec: Codec<Page> = struct<Page>({
  name: text,
  cluster: text,
  ...lineageFields,
  isEstablished: bool,
  known: list(struct({ member: text, disk: diskStateCodec })),
});

export class MemberBook {
  readonly name: NodeId;
  /** Identifies the cluster: its name and its founders. */
  readonly cluster: string;
  /** This member's storage at the present start. */
  disk: DiskState = { directory: randomId(), starts: 0, start: "", position: 0 };
  earlier: Lineage["earlier"] = [];
  /** Whether the other founders have confirmed that this storage replaces none that they knew. */
  isEstablished = false;
  readonly known: Map<NodeId, DiskState> = new Map();

  private log: MemberLog | undefined;
  private records = 0;
  /** Callbacks that wait until the log is durable up to their position. */
  private readonly waiting: { readonly position: number; readonly then: () => void }[] = [];

  constructor(name: NodeId, cluster: string) {
    this.name = name;
    this.cluster = cluster;
  }

  /** @throws HostError if the storage belongs to another member. */
  recover(record: Uint8Array): void {
    const page = decodeRecord(pageCodec, record, this.name);
    if (page.name !== this.name || page.cluster !== this.cluster) {
      const reason = `this storage belongs to ${page.name} of the cluster ${page.cluster}, not to ${this.name} of ${this.cluster}. Give each member a storage of its own, and keep \`founders\` and \`cluster\` as they were at the first start`;
      throw new HostError({ code: "configuration", reason });
    }
    this.disk = page.disk;
    this.earlier = page.earlier;
    this.isEstablished = page.isEstablished;
    for (const { member, disk } of page.known) this.known.set(member, disk);
  }

  /** Counts a start. The member must not announce it before `then` is called. */
  begin(log: MemberLog, then: () => void): void {
    this.log = log;
    const { directory, starts } = this.disk;
    this.earlier = earlierRuns(this, starts + 1, log.durablePosition);
    this.disk = { directory, starts: starts + 1, start: randomId(), position: log.durablePosition };
    this.save(then);
  }

  /** Writes the book, and calls `then` once it is durable. */
  save(then: () => void = () => {}): void {
    const log = this.log!;
    this.waiting.push({ position: log.append(BOOK, this.page()), then });
    if (++this.records >= CHECKPOINT_RECORDS) this.checkpoint();
    log.flush();
  }

  /** Replaces the book's old records, which would otherwise keep the old part of the log from being deleted. */
  checkpoint(): void {
    this.records = 0;
    this.log!.checkpoint(BOOK, [this.page()]);
  }

  onDurable(position: number): void {
    while ((this.waiting[0]?.position ?? Infinity) <= position) this.waiting.shift()!.then();
  }

  private page(): Uint8Array {
    const { name, cluster, disk, earlier, isEstablished } = this;
    const known = Array.from(this.known, ([member, state]) => ({ member, disk: state }));
    return encode(pageCodec, { name, cluster, disk, earlier, isEstablished, known });
  }
}

/** 48 random bits. Every message carries two of these ids, so they are short. */
function randomId(): string {
  const random = crypto.getRandomValues(new Uint8Array(6));
  return Array.from(random, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
