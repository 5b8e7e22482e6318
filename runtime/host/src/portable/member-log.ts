/**
 * The log interface that a {@link PortableNode} needs. Both the on-disk write-ahead log and `BlockLog`, which runs on a
 * user's storage, implement it.
 */

import type { CheckpointItem, Visitor } from "@quorate/storage";

import type { SharedLog } from "../core/driver.ts";

/**
 * The records of a checkpoint. An item may be a promise instead of a record: wait for it before reading the next item.
 */
export type CheckpointSource = Iterable<CheckpointItem> & { completed?(): void };

export interface MemberLog extends Omit<SharedLog, "checkpoint"> {
  /** The position of the last durable record. It never decreases, not even across a restart. */
  readonly durablePosition: number;
  checkpoint(group: number, records: CheckpointSource): void;
  close(): Promise<void>;
}

/** Opens a log, and passes its records to `onRecord` before it resolves. */
export type OpenLog = (listener: {
  readonly onRecord: Visitor;
  readonly onDurable: (position: number) => void;
  /** Called when the log has failed permanently. */
  readonly onFailure: (error: unknown) => void;
}) => Promise<MemberLog>;
