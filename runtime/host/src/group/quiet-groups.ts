/**
 * Keeps inactive groups from blocking the cleanup of the shared write-ahead log. The log deletes its oldest files
 * first, so a group that never writes a checkpoint would keep all later files alive. This applies to groups with few
 * writes, and to groups whose service is disabled.
 */

import type { Logger } from "@quorate/net/logging";
import type { Wal } from "@quorate/storage";

import type { Group } from "./group.ts";

/** Once the log has more files than this, the groups that still need the oldest file are asked for a checkpoint. */
const MAX_SEGMENTS = 16;
/** A disabled service's records are copied into a new checkpoint only if they are at most this large. */
const MAX_BYTES = 64 << 20;

export class QuietGroups {
  /**
   * The groups that have been asked for a checkpoint. Their checkpoints trigger no further requests, or quiet groups
   * would keep asking each other forever.
   */
  private readonly asked = new Set<number>();

  /**
   * Called when the group `busy` writes a checkpoint. If the log has too many files, it asks the groups that need the
   * oldest file for a checkpoint too.
   */
  shortenLog(
    { oldestGroups, segmentCount }: Pick<Wal, "oldestGroups" | "segmentCount">,
    groups: ReadonlyMap<number, Pick<Group<unknown>, "checkpoint">>,
    busy: number,
  ): void {
    if (segmentCount <= MAX_SEGMENTS || this.asked.has(busy)) return;
    for (const id of oldestGroups) {
      if (id !== busy && !this.asked.has(id)) void this.ask(id, groups.get(id));
    }
  }

  private async ask(
    id: number,
    group: Pick<Group<unknown>, "checkpoint"> | undefined,
  ): Promise<void> {
    this.asked.add(id);
    // A failure can be ignored, because the busy group's next checkpoint triggers another attempt.
    await group?.checkpoint().catch(() => {});
    this.asked.delete(id);
  }
}

/**
 * Collects the recovered records of groups whose service is disabled. When the node starts, it rewrites them as
 * checkpoints, so that the old log files can be deleted.
 */
export class UnusedGroups {
  private readonly groups = new Map<number, { records: Uint8Array[]; bytes: number }>();

  recover(group: number, record: Uint8Array): void {
    const known = this.groups.get(group) ?? { records: [], bytes: 0 };
    this.groups.set(group, known);
    known.bytes += record.length;
    // Copy the record, because the log reuses its buffer.
    if (known.bytes <= MAX_BYTES) known.records.push(new Uint8Array(record));
    else known.records = [];
  }

  keep(log: Pick<Wal, "logBytes" | "checkpoint">, logger: Logger): void {
    for (const [group, { records, bytes }] of this.groups) {
      if (log.logBytes(group) === 0) continue;
      if (bytes <= MAX_BYTES) log.checkpoint(group, records);
      else {
        const text =
          "the log cannot be truncated, because it holds data of a disabled service: enable that service once";
        logger.warn({ group, bytes }, text);
      }
    }
    this.groups.clear();
  }
}
