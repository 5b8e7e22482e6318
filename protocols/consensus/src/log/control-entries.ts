/**
 * Tracks the entries that affect the log itself: configurations, and the `seal` that ends the log.
 *
 * A configuration is in force as soon as its entry is appended, until that entry is truncated (Raft §6; raft-R25). The
 * oldest tracked configuration is committed, so one always remains after a truncation.
 */

import { decode, invariant } from "@quorate/kernel";

import { type Configuration, configurationCodec, type Entry, type Index, type SnapshotMeta } from "./entry.ts";

interface IndexedConfiguration {
  /** Index of the entry with the configuration; 0 for the initial one. */
  readonly index: Index;
  readonly configuration: Configuration;
}

export class ControlEntries {
  /**
   * Index of the first `seal` entry, which ends the log, or 0 if there is none. The entry may already be compacted into
   * a snapshot.
   */
  sealIndex: Index = 0;
  /** The known configurations in ascending order of index. Never empty. */
  private configurations: IndexedConfiguration[];

  constructor(initial: Configuration) {
    this.configurations = [{ index: 0, configuration: initial }];
  }

  /** The configuration in force. */
  get last(): IndexedConfiguration {
    return this.configurations.at(-1)!;
  }

  /** The configuration that was in force right after the entry at `index`. */
  at(index: Index): IndexedConfiguration {
    const found = this.configurations.findLast((one) => one.index <= index);
    invariant(found !== undefined, `the configuration at ${index} is known`);
    return found;
  }

  /** Returns the configuration and the seal as of `index`, for a snapshot's metadata. */
  upTo(index: Index): Pick<SnapshotMeta, "configuration" | "configurationIndex" | "sealed"> {
    const { configuration, index: configurationIndex } = this.at(index);
    const sealed = this.sealIndex > 0 && this.sealIndex <= index;
    return { configuration, configurationIndex, sealed };
  }

  /** The configuration that was in force before the entry at `index`, if it is still known. */
  before(index: Index): Configuration | undefined {
    return this.configurations.findLast((one) => one.index < index)?.configuration;
  }

  /** Tracks a newly appended entry. Returns whether it changes the configuration in force. */
  append(index: Index, entry: Entry): boolean {
    if (entry.kind === "seal" && this.sealIndex === 0) this.sealIndex = index;
    if (entry.kind !== "configuration") return false;
    this.configurations.push({ index, configuration: decode(configurationCodec, entry.data) });
    return true;
  }

  /** Drops `index` and everything after it. Returns whether another configuration is in force now. */
  truncateFrom(index: Index): boolean {
    if (this.sealIndex >= index) this.sealIndex = 0;
    const before = this.configurations.length;
    while (this.last.index >= index) {
      this.configurations.pop();
      invariant(this.configurations.length > 0, "a committed configuration is never truncated");
    }
    return this.configurations.length < before;
  }

  /** Tracks an entry that the disk had lost and that is now repaired. Returns whether it contains a configuration. */
  insert(index: Index, entry: Entry): boolean {
    if (entry.kind === "seal") this.sealIndex = Math.min(this.sealIndex || index, index);
    if (entry.kind !== "configuration") return false;
    const made = { index, configuration: decode(configurationCodec, entry.data) };
    this.configurations = [...this.configurations, made].toSorted((a, b) => a.index - b.index);
    return true;
  }

  /** Drops the configurations that were no longer in force at `index`. */
  compact(index: Index): void {
    const from = this.configurations.findLastIndex((one) => one.index <= index);
    if (from > 0) this.configurations = this.configurations.slice(from);
  }

  /**
   * Replaces everything up to `meta.index` with the configuration and seal in a snapshot's metadata.
   * @param keepsLater - Whether the log keeps its entries after the snapshot.
   */
  restore(meta: SnapshotMeta, keepsLater: boolean): void {
    const { index, configuration, configurationIndex, sealed } = meta;
    const later = keepsLater ? this.configurations.filter((one) => one.index > index) : [];
    this.configurations = [{ index: configurationIndex, configuration }, ...later];
    if (sealed) this.sealIndex = Math.min(this.sealIndex || index, index);
    else if (!keepsLater) this.sealIndex = 0;
  }
}
