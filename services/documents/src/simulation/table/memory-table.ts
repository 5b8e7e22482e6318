/**
 * The database of log/table.ts in memory. It follows the functions in log/postgres-tables.ts, and can fail over to a
 * standby that lags.
 */

import {
  BACKLOG_NAMES,
  type Entry,
  type FetchAnswer,
  type FetchRequest,
  INSTANCE_MS,
  type UnseenState,
  type SaveRequest,
  type Snapshot,
  type TableAnswer,
  type TableRequest,
  type TableWrite,
} from "../../log/table.ts";
import type { Revocation } from "../../state/revocations.ts";

/** The table's state, which a standby takes over in a failover. It is never changed in place. */
interface Rows {
  readonly position: number;
  readonly trimmed: number;
  readonly mark: number;
  readonly markedMs: number;
  readonly log: readonly Entry[];
  /** All entries, including the trimmed ones, for the checker. */
  readonly history: readonly Entry[];
  readonly snapshots: ReadonlyMap<string, Snapshot & { readonly position: number }>;
  readonly revocations: readonly Revocation[];
}

/**
 * How long entries stay in the log. This is far shorter than in production, so that paused instances miss some entries.
 */
const TRIM_MS = 700;
/** The answer to a write leaves out the unseen state if that has more entries than this. */
const SHORT_ENTRIES = 3;
const PAGE_DOCUMENTS = 2;
/**
 * The size above which a document is fetched separately. This is far lower than in production, so that it happens
 * often.
 */
const LARGE_BYTES = 150;

export class MemoryTable {
  era = "1";
  rows: Rows = {
    position: 0,
    trimmed: 0,
    mark: 0,
    markedMs: 0,
    log: [],
    history: [],
    snapshots: new Map(),
    revocations: [],
  };
  standby: Rows = this.rows;
  /** The time of each instance's last heartbeat, in the order in which they have joined. */
  private readonly instances = new Map<string, number>();
  private readonly onEntry: (entry: Entry) => void;

  constructor(onEntry: (entry: Entry) => void) {
    this.onEntry = onEntry;
  }

  failOver(): void {
    this.era = `${Number(this.era) + 1}`;
    this.rows = this.standby;
    this.instances.clear();
  }

  exchange(request: TableRequest, timeMs: number): TableAnswer {
    const { write, epoch } = request;
    if (write === undefined) return { writtenAfter: undefined, unseen: this.unseen(request, timeMs) };
    const isRevoked = this.rows.revocations.some((each) => each.epoch > epoch && write.unrevoked.includes(each.name));
    const writtenAfter = this.isNear(request) && !isRevoked ? this.rows.position : undefined;
    if (writtenAfter !== undefined) this.write(request, write, timeMs);
    const unseen = this.unseen(request, timeMs);
    return { writtenAfter, unseen: unseen.isReset || unseen.entries.length > SHORT_ENTRIES ? undefined : unseen };
  }

  /** Returns undefined if the request's era has ended. */
  save({ era, position, snapshots: given }: SaveRequest): true | undefined {
    if (era !== this.era) return undefined;
    const snapshots = new Map(this.rows.snapshots);
    for (const each of given)
      if (this.snapshotAt(each.name) < position) snapshots.set(each.name, { ...each, position });
    this.rows = { ...this.rows, snapshots };
    return true;
  }

  /** Returns undefined if the request's era has ended. */
  fetch({ era, name }: FetchRequest): FetchAnswer | undefined {
    const { position, snapshots, log } = this.rows;
    const entries = log.filter((each) => each.name === name && each.position > this.snapshotAt(name));
    return era === this.era ? { position, state: snapshots.get(name)?.state, entries } : undefined;
  }

  isNear({ era, position }: TableRequest): boolean {
    return era === this.era && position >= this.rows.trimmed && position <= this.rows.position;
  }

  private write(request: TableRequest, write: TableWrite, timeMs: number): void {
    if (write.presence === "staying") this.heartbeat(request.instance, timeMs);
    const { rows } = this;
    const entries = write.commands.map((each, at) => ({ ...each, timeMs, position: rows.position + at + 1 }));
    entries.forEach(this.onEntry);
    const epoch = Math.max(1000 * timeMs, (rows.revocations.at(-1)?.epoch ?? 0) + 1);
    this.rows = {
      ...rows,
      position: rows.position + entries.length + write.revocations.length,
      log: [...rows.log, ...entries],
      history: [...rows.history, ...entries],
      revocations: [
        ...rows.revocations,
        ...write.revocations.map((each, at) => ({ ...each, timeMs, epoch: epoch + at })),
      ],
    };
  }

  private heartbeat(instance: string, timeMs: number): void {
    const { rows, instances } = this;
    instances.set(instance, timeMs);
    for (const [each, seenMs] of instances) if (timeMs - seenMs > INSTANCE_MS) instances.delete(each);
    if (timeMs - rows.markedMs < TRIM_MS) return;
    const log = rows.log.filter(({ name, position }) => position > Math.min(rows.mark, this.snapshotAt(name)));
    this.rows = { ...rows, log, trimmed: rows.mark, mark: rows.position, markedMs: timeMs };
  }

  private snapshotAt(name: string): number {
    return this.rows.snapshots.get(name)?.position ?? 0;
  }

  private unseen(request: TableRequest, timeMs: number): UnseenState {
    const [{ position, log, snapshots, revocations }, { backlogAfter }] = [this.rows, request];
    const isReset = !this.isNear(request);
    const backlog = (after: string): readonly string[] => {
      const names = [...log, ...[...snapshots.values()].filter((each) => each.isUndelivered)].map(({ name }) => name);
      return [...new Set(names.filter((name) => name > after))].toSorted().slice(0, BACKLOG_NAMES);
    };
    return {
      era: this.era,
      position,
      timeMs,
      isReset,
      entries: isReset ? [] : log.filter((each) => each.position > request.position),
      revocations: revocations.filter(({ epoch }) => isReset || epoch > request.epoch),
      messages: [],
      instances: [...this.instances.keys()],
      documents: request.fetch.slice(0, PAGE_DOCUMENTS).map((name) => {
        const document = this.fetch({ era: this.era, name })!;
        const bytes = document.entries.reduce((sum, { command }) => sum + command.length, document.state?.length ?? 0);
        return bytes > LARGE_BYTES ? "large" : document;
      }),
      backlog: backlogAfter === undefined ? undefined : backlog(backlogAfter),
    };
  }
}
