/**
 * Compacts history regularly, as etcd does with `--auto-compaction-retention`. Only the leader proposes compactions.
 * All members record which revision was current at which time, so a new leader can continue where the previous one
 * stopped.
 */

import { type Clock } from "@quorate/service";
import { type Group } from "@quorate/host";

import { autoCompactCommand } from "../state/commands.ts";
import { type EtcdResult } from "../state/results.ts";
import { type EtcdStore } from "../state/store.ts";

export type Retention =
  /** Keeps the changes of the last `ms` milliseconds. */
  | { readonly type: "periodic"; readonly ms: number }
  /** Keeps the given number of recent revisions. */
  | { readonly type: "revision"; readonly revisions: number };

/**
 * How often per retention period to check whether compaction is due. With ten checks, history is kept up to a tenth
 * longer than requested.
 */
const CHECKS_PER_PERIOD = 10;
const HOUR_MS = 3_600_000;
/** Interval between checks in revision mode. It is five minutes, as in etcd. */
const REVISION_CHECK_MS = 300_000;

interface RevisionSample {
  readonly at: number;
  readonly revision: number;
}

type ObservedStore = Pick<EtcdStore, "revision" | "compactRevision">;
type ObservedGroup = Pick<Group<EtcdResult>, "isLeader" | "submit">;

export class AutoCompaction {
  private readonly store: ObservedStore;
  private readonly group: ObservedGroup;
  private readonly retention: Retention;
  private readonly clock: Clock;
  /** Samples of the store's revision during the retention period, the oldest first. */
  private readonly samples: RevisionSample[] = [];
  private readonly stop: () => void;

  constructor(store: ObservedStore, group: ObservedGroup, retention: Retention, clock: Clock) {
    this.store = store;
    this.group = group;
    this.retention = retention;
    this.clock = clock;
    const checkMs =
      retention.type === "periodic" ? Math.min(retention.ms, HOUR_MS) / CHECKS_PER_PERIOD : REVISION_CHECK_MS;
    this.stop = clock.every(checkMs, () => this.check());
  }

  close(): void {
    this.stop();
  }

  private check(): void {
    const target = this.oldestKept();
    const { compactRevision } = this.store;
    if (target <= Math.max(compactRevision, 1) || !this.group.isLeader) return;
    // The outcome is ignored, because the next check repeats a compaction that was rejected.
    this.group.submit(autoCompactCommand(target), () => {});
  }

  /** The first revision that must stay readable; 0 if none is known. */
  private oldestKept(): number {
    const { retention, store, samples } = this;
    if (retention.type === "revision") return store.revision - retention.revisions;
    const now = this.clock.now();
    samples.push({ at: now, revision: store.revision });
    const isOld = (each: RevisionSample | undefined): boolean => {
      return each !== undefined && now - each.at >= retention.ms;
    };
    while (isOld(samples[1])) samples.shift();
    return isOld(samples[0]) ? samples[0]!.revision : 0;
  }
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: HOUR_MS };

/**
 * Parses the retention setting: `12h` is a duration, `1000` is a number of revisions, and `0` keeps all history. `auto`
 * is an hour here, and `EarlyCompaction` shortens it when a quota comes near.
 */
export function retentionOf(text: string): Retention | undefined {
  if (text === "auto") return { type: "periodic", ms: HOUR_MS };
  const amount = Number.parseInt(text, 10);
  const unitMs = UNIT_MS[text.at(-1)!];
  if (amount === 0) return undefined;
  return unitMs === undefined ? { type: "revision", revisions: amount } : { type: "periodic", ms: amount * unitMs };
}
