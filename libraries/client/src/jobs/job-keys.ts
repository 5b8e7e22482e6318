/** Reads and writes the keys of one job. Every write depends on what was read, so a delayed one changes nothing. */

import { hasCode, type Limit } from "@quorate/calls";

import type { Backend, Commit, Committed, Condition, KeyChange } from "../backend.ts";
import type { Entry } from "../keys.ts";
import { parseDefinition, type ReadDefinition } from "./definition.ts";
import { earlierListKey, earlierRecordKey, latestRecord, MIRROR_MS } from "./earlier-keys.ts";
import { DEFINITIONS, isStored, RUNS } from "./keys.ts";
import { type JobRecord, parseRecord } from "./record.ts";

/** A job's keys at one time. A revision of 0 stands for a missing key. */
export interface Snapshot {
  readonly record: JobRecord | undefined;
  readonly revision: number;
  /** The revision of the record in an earlier release's key. */
  readonly earlierRevision: number;
  /** A stored schedule's definition, unless it was deleted. */
  readonly definition: ReadDefinition | undefined;
  readonly definitionRevision: number;
}

export class JobKeys {
  readonly name: string;
  readonly isStored: boolean;
  private readonly backend: Backend;
  private readonly path: string;

  constructor(backend: Backend, name: string, path: string) {
    this.backend = backend;
    this.name = name;
    this.path = path;
    this.isStored = isStored(path);
  }

  get definitionKey(): string {
    return DEFINITIONS + this.path;
  }

  get recordKey(): string {
    return RUNS + this.path;
  }

  /** @throws QuorateError `refused` if a key is damaged or has a later format, or the error of a read. */
  async load(limit?: Limit): Promise<Snapshot> {
    const read = async (key: string): Promise<Entry | undefined> =>
      (await this.backend.read(key, undefined, limit)).entries[0];
    const [own, defined, earlier] = await Promise.all([
      read(this.recordKey),
      this.isStored ? read(this.definitionKey) : undefined,
      this.isStored ? undefined : read(earlierRecordKey(this.name)).catch(ignoreRefusal),
    ]);
    return {
      record: latestRecord(this.name, parseRecord(this.recordKey, own?.value), [own?.value, earlier?.value]),
      revision: own?.revision ?? 0,
      earlierRevision: earlier?.revision ?? 0,
      definition: defined && parseDefinition(defined.key, defined.value),
      definitionRevision: defined?.revision ?? 0,
    };
  }

  /**
   * Writes the record, unless it has changed since a snapshot. Returns the new snapshot, or undefined after a conflict.
   * @param holder - Commits under the job's lock. A stored schedule's definition must then be unchanged too, so that no
   *   run begins after the schedule was paused or deleted.
   */
  async save(
    before: Snapshot,
    wanted: JobRecord,
    now: number,
    holder?: { commit(commit: Commit): Promise<Committed> },
  ): Promise<Snapshot | undefined> {
    const { revision, earlierRevision, definitionRevision } = before;
    const since = before.record?.mirroredSince ?? now;
    const isMirrored = earlierRevision > 0 && now < since + MIRROR_MS;
    const record = { ...wanted, mirroredSince: isMirrored ? since : undefined };
    const value = JSON.stringify(record);
    const changes: KeyChange[] = [{ type: "put", key: this.recordKey, value }];
    const conditions: Condition[] = [{ key: this.recordKey, revision }];
    if (earlierRevision > 0) {
      const key = earlierRecordKey(this.name);
      conditions.push({ key, revision: earlierRevision });
      changes.push(isMirrored ? { type: "put", key, value } : { type: "delete", keys: key });
    }
    if (holder !== undefined && this.isStored)
      conditions.push({ key: this.definitionKey, revision: definitionRevision });
    const result = await (holder ?? this.backend).commit({ changes, conditions, ignoresRecreation: true });
    if (result.type !== "committed") return undefined;
    // A user may lack the right to this key, so it has a commit of its own.
    if (earlierRevision > 0 && !isMirrored) void this.remove([earlierListKey(this.name)]).catch(() => {});
    return { ...before, record, revision: result.revision, earlierRevision: isMirrored ? result.revision : 0 };
  }

  /** Deletes all keys of the job. Returns whether it had any. */
  async delete(limit: Limit | undefined): Promise<boolean> {
    const earlier = this.isStored ? [] : [earlierRecordKey(this.name), earlierListKey(this.name)];
    let deleted = 0;
    for (const key of earlier) deleted += (await this.remove([key], limit).catch(ignoreRefusal)) ?? 0;
    return deleted + (await this.remove([this.definitionKey, this.recordKey], limit)) > 0;
  }

  private async remove(keys: readonly string[], limit?: Limit): Promise<number> {
    const result = await this.backend.commit({ changes: keys.map((key) => ({ type: "delete", keys: key })) }, limit);
    return result.type === "committed" ? result.deleted : 0;
  }
}

/**
 * Treats an earlier release's key as missing if this user may not use it. No old instance of that user could either.
 */
export function ignoreRefusal(error: unknown): undefined {
  if (!hasCode(error, "refused")) throw error;
}
