/**
 * The log deletes its oldest files first, so a group that writes nothing would keep all later ones: a quiet one, and
 * one without a running service.
 */

import type { Logger } from "@quorate/net/logging";
import type { Wal } from "@quorate/storage";

import type { Group } from "./group.ts";

/** From this number of files on, the groups that need the oldest one write checkpoints. */
const MAX_SEGMENTS = 16;
/** Maximum size of a group without a service that is written again. */
const MAX_BYTES = 64 << 20;

export class QuietGroups {
  /** Groups that were asked for a checkpoint. If it led to requests to others, quiet groups would ask each other forever. */
  private readonly asked = new Set<number>();

  /** Called when a group writes a checkpoint. Asks those for one that need the oldest file. */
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
    // If it fails, the next checkpoint of the busy group leads here again.
    await group?.checkpoint().catch(() => {});
    this.asked.delete(id);
  }
}

/** Recovered records of groups without a running service. They become checkpoints when the node starts. */
export class UnusedGroups {
  private readonly groups = new Map<number, { records: Uint8Array[]; bytes: number }>();

  recover(group: number, record: Uint8Array): void {
    const known = this.groups.get(group) ?? { records: [], bytes: 0 };
    this.groups.set(group, known);
    known.bytes += record.length;
    // The bytes of the record are overwritten later.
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
