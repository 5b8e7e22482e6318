/** What a {@link PortableNode} needs of a log. The node's write-ahead log and the log on a user's storage both provide it. */

import type { CheckpointItem, Visitor } from "@quorate/storage";

import type { SharedLog } from "../driver.ts";

/** The records of a checkpoint. A promise among them resolves when the next record can be read. */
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
  /** The log has failed for good. */
  readonly onFailure: (error: unknown) => void;
}) => Promise<MemberLog>;
