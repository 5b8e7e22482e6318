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
/**
 * At startup, the log records of a disabled service are rewritten as a checkpoint, unless they are larger than this.
 */
const MAX_BYTES = 64 << 20;

export class QuietGroups {
  /**
   * The inactive groups that have been asked to write a checkpoint. Normally, each checkpoint makes this class ask the
   * inactive groups for theirs. A checkpoint that was itself requested must not do that, or the requests would never
   * end.
   */
  private readonly asked = new Set<number>();

  /**
   * Called when the group with the id `busy` writes a checkpoint. If the write-ahead log has too many files, the groups
   * that still need the oldest file are asked to write a checkpoint too.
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

  private async ask(id: number, group: Pick<Group<unknown>, "checkpoint"> | undefined): Promise<void> {
    this.asked.add(id);
    // Ignore a failure. The next checkpoint of an active group triggers another attempt.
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
