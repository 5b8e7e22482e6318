/**
 * The log of a cluster, which consensus replicates. A command may have any length, because a long one is split over
 * several log entries.
 */

import type { Group } from "@quorate/host";
import { encode } from "@quorate/kernel";
import { type CallableGroup, type Clock, GroupCalls, Quota, type Reply } from "@quorate/service";

import { commandCodec, type DocumentCommand, type DocumentResult, isDeletion } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { type DocumentLog, isRefused, type LogListener, NOT_EXECUTED } from "./log.ts";

export interface ClusterLogOptions {
  readonly group: CallableGroup<DocumentResult> &
    Pick<
      Group<DocumentResult>,
      "listen" | "status" | "nowMs" | "quotaBytes" | "memoryQuotaBytes" | "fault" | "isCutOff" | "checkpoint"
    >;
  readonly documents: DocumentStore;
  /** Maximum size of all documents with their versions. */
  readonly quotaBytes: number;
  /**
   * Memory limit for the data that stays in memory even while documents are closed. Default: only `quotaBytes` applies.
   */
  readonly memoryQuotaBytes?: number;
  readonly clock: Clock;
  /** Returns a random integer below 2^32. */
  readonly randomId: () => number;
  /** Longer commands are cut into parts of this length. Default and maximum: 1 MiB. */
  readonly partBytes?: number;
  readonly onError: (error: unknown) => void;
}

const PART_BYTES = 1 << 20;
/**
 * How long a call waits for a leader. Waiting is cheaper than a timeout, which forces the client to reconnect. But
 * waiting more than 30 s would be useless, because clients reconnect by themselves after that much silence.
 */
const TIMEOUT_MS = 20_000;
/**
 * The node asks for a checkpoint each time this many bytes of idle documents have been written to disk, so that a
 * restart has less of the log to replay. If the in-memory index of all documents is larger than this, it uses
 * the index's size instead.
 */
const REREAD_BYTES = 8 << 20;

export class ClusterLog implements DocumentLog {
  readonly quota: Quota;
  readonly pauseMs: number = 0;
  readonly unreachable: string = "this node cannot reach a majority of the members";
  private readonly options: ClusterLogOptions;
  private readonly partBytes: number;
  private readonly calls: GroupCalls<DocumentResult>;
  /** The value of `documents.values.appendedBytes` when this node last asked for a checkpoint. */
  private checkpointedBytes = 0;
  private stopListening: (() => void) | undefined;

  constructor(options: ClusterLogOptions) {
    const { group, documents, clock, partBytes = PART_BYTES, onError } = options;
    this.options = options;
    this.quota = new Quota(documents, group, options);
    this.calls = new GroupCalls(group, { clock, onError, timeoutMs: TIMEOUT_MS });
    this.partBytes = partBytes;
  }

  get size(): number {
    return this.calls.size;
  }

  get nowMs(): number {
    return this.options.group.nowMs;
  }

  get fault(): string {
    return this.options.group.fault;
  }

  get isCutOff(): boolean {
    return this.options.group.isCutOff;
  }

  start({ onLead, onFault }: LogListener): void {
    const { group, documents } = this.options;
    this.stopListening = group.listen(({ type }) => {
      if (type === "fault" && group.fault !== "") onFault(group.fault);
      if (type === "role" || type === "restored" || type === "caughtUp") {
        // Call the `change` hook only on a leader that has caught up. A restarted leader that is still replaying its
        // log would report older content than it did before the restart.
        const { role, hasCaughtUp } = group.status();
        onLead(role === "leader" && hasCaughtUp);
      }
      if (type !== "restored") return;
      this.checkpointedBytes = 0;
      documents.onRevoked();
    });
  }

  /** Makes a linearizable read. A cluster's member stores all documents, so it does not need the document's name. */
  catchUp(_name: string | undefined, reply: (isCurrent: boolean) => void): void {
    this.calls.read("linearizable", ({ type }) => reply(type === "done"));
  }

  /** Executes a command atomically and at most once. If it is split into parts, later commands may overtake it. */
  execute(command: DocumentCommand, reply: Reply<DocumentResult>): void {
    const bytes = encode(commandCodec, command);
    // Earlier releases used parts only for long commands. So a single part, which they all execute, shows that none of
    // them has written a command whose meaning has changed. See earlier-entries.ts.
    const hasChangedMeaning = isDeletion(command) || command.type === "keep";
    if (bytes.length <= this.partBytes && !hasChangedMeaning) this.calls.execute(bytes, reply);
    else this.executeParts(this.options.randomId(), 0, bytes, reply);
  }

  /**
   * Asks for a checkpoint once enough idle documents have been written to disk. Only a checkpoint lets the log drop
   * their edits, and while nobody edits, no regular checkpoint becomes due.
   */
  onIdle(changingBytes: number): void {
    if (changingBytes >= REREAD_BYTES) return;
    const { documents, group } = this.options;
    const { appendedBytes } = documents.values;
    const minBytes = Math.max(REREAD_BYTES, documents.memoryBytes);
    if (appendedBytes - this.checkpointedBytes < minBytes) return;
    this.checkpointedBytes = appendedBytes;
    // Ignore a failure, which only means that the log stays long.
    group.checkpoint().catch(() => {});
  }

  close(): void {
    this.stopListening?.();
    this.calls.close();
  }

  /** Submits a long command one part at a time, so that other clients' edits do not have to wait behind all of it. */
  private executeParts(id: number, index: number, rest: Uint8Array, reply: Reply<DocumentResult>): void {
    const bytes = rest.subarray(0, this.partBytes);
    const isLast = bytes.length === rest.length;
    const part = encode(commandCodec, { type: "part", id, index, isLast, bytes });
    this.calls.execute(part, (outcome) => {
      if (isRefused(outcome, "incomplete")) reply(NOT_EXECUTED);
      else if (isLast) reply(outcome);
      else if (outcome.type !== "done" || outcome.result.type !== "done") reply(NOT_EXECUTED);
      else this.executeParts(id, index + 1, rest.subarray(bytes.length), reply);
    });
  }
}
