/**
 * The log of instances that share a table in place of a cluster. The database gives each command a position, and every
 * instance applies the commands in that order, as the members of a cluster do. An instance learns the result of its own
 * command by applying it too, so it never acknowledges or shows anything that has not been committed.
 *
 * An instance makes one exchange (table.ts) at a time, which carries all that has come up during the last one. If the
 * database may have lost commits, or has deleted entries that the instance has not read, the instance _starts over_: it
 * forgets all documents and disconnects its editors. They reconnect, and send whatever the table lacks.
 *
 * One instance is the leader, which calls the `change` hook and writes snapshots. No guarantee depends on there being
 * only one.
 */

import { type Outcome, Quota, type Reply } from "@quorate/service";

import { NextRun } from "../rooms/next-run.ts";
import type { DocumentCommand, DocumentResult } from "../state/commands.ts";
import { Revocations } from "../state/revocations.ts";
import { FollowedDocuments, type FollowingOptions, unreadable } from "./followed-documents.ts";
import { type DocumentLog, type LogListener, NOT_EXECUTED } from "./log.ts";
import { type Call, documentsOf, TableBatch } from "./table-batch.ts";
import { TablePeers } from "./table-peers.ts";
import {
  BACKLOG_NAMES,
  type FetchAnswer,
  type FetchedDocument,
  INSTANCE_MS,
  type UnseenState,
  type Table,
  type TableAnswer,
  type TableRequest,
  type TableWrite,
} from "./table.ts";

export interface TableLogOptions extends FollowingOptions {
  /** A name that no other instance has, or has ever had. */
  readonly instance: string;
  readonly table: Table;
  /** Whether {@link TableLog.onHint} is called for the other instances' writes at the moment. */
  readonly isListening: () => boolean;
  readonly onWarning: (text: string) => void;
  readonly onError: (error: unknown) => void;
}

interface Read {
  readonly name: string | undefined;
  readonly reply: (isCurrent: boolean) => void;
}

/**
 * The limit for a document with its versions, and for all edits that wait for the database. Both travel in one message.
 */
export const DOCUMENT_BYTES: number = 100 << 20;
const HEARTBEAT_MS = INSTANCE_MS / 3;
/** The pause between two rounds of snapshots, while more are due. */
const SNAPSHOT_MS = 100;
/**
 * Without notifications, an instance polls at the first interval while the log grows, and at the second once it has
 * stood still.
 */
const [POLL_MS, IDLE_POLL_MS] = [25, 250];
const STILL_MS = 10_000;
/** How long a cursor waits for an edit with which it can share a commit. */
const MESSAGE_MS = 25;
const RETRY_MS = 250;
/** A write takes no further commands once it has this many bytes. */
const WRITE_BYTES = 4 << 20;
/** The most documents that one exchange fetches. */
const FETCHED = 64;
const UNKNOWN = { type: "unknown", reason: "failed" } as const;

export class TableLog implements DocumentLog {
  readonly quota: Quota = new Quota({ memoryBytes: 0 }, {}, { quotaBytes: DOCUMENT_BYTES });
  /**
   * The application shares the database, so an instance commits edits at most 50 times a second, however many people
   * type.
   */
  readonly pauseMs: number = 20;
  readonly fault: string = "";
  readonly unreachable: string = "this instance cannot read or write the document in its database: see its log";
  readonly peers: TablePeers;
  nowMs = 0;
  isCutOff = false;
  private readonly options: TableLogOptions;
  private readonly followed: FollowedDocuments;
  private readonly next: NextRun;
  private readonly nextSave: NextRun;
  private listener!: LogListener;
  /** How far the store has applied the log. The era is "" until the first answer. */
  private era = "";
  private position = 0;
  private isLeader = false;
  /**
   * The name up to which a new leader has looked for what earlier ones have left undone. It is undefined once that is
   * complete.
   */
  private backlogAfter: string | undefined;
  private readonly calls = new Set<Call>();
  private readonly reads = new Set<Read>();
  /** The write that has been sent, until its entries have been applied. */
  private batch: TableBatch | undefined;
  private isExchanging = false;
  private isSaving = false;
  /** Whether a call or a read waits for an exchange, and not for a separate fetch. */
  private hasCallers = false;
  /** Whether the next exchange must be a read. Reads and writes take turns if both are needed. */
  private mustRead = true;
  /** The highest position of which a notification has told since the last exchange began. */
  private hinted = 0;
  /** When the next heartbeat, the waiting messages and the next poll are due. */
  private readonly dueMs = { heartbeat: 0, messages: Infinity, poll: Infinity };
  private retryMs = -Infinity;
  private grewMs = -Infinity;
  /** Set when the instance begins to leave, and called once the database has recorded its departure. */
  private onLeft: (() => void) | undefined;
  private isClosed = false;

  constructor(options: TableLogOptions) {
    const { clock, instance } = options;
    this.options = options;
    this.followed = new FollowedDocuments(options);
    const schedule = { clock, atEnd: (run: () => void) => void clock.soon(run) };
    this.next = new NextRun(schedule, () => this.exchange());
    this.nextSave = new NextRun(schedule, () => this.guarded(() => this.save()));
    this.peers = new TablePeers(instance, () => {
      this.dueMs.messages = Math.min(this.dueMs.messages, clock.now() + MESSAGE_MS);
      this.schedule();
    });
  }

  get size(): number {
    return this.calls.size + this.reads.size;
  }

  start(listener: LogListener): void {
    this.listener = listener;
    this.schedule();
  }

  catchUp(name: string | undefined, reply: Read["reply"]): void {
    if (this.isClosed) return reply(false);
    this.reads.add({ name, reply });
    this.hasCallers = true;
    this.schedule();
  }

  execute(command: DocumentCommand, reply: Reply<DocumentResult>): void {
    if (this.isClosed) return reply(NOT_EXECUTED);
    this.calls.add({ command, reply });
    this.hasCallers = true;
    this.schedule();
  }

  /** Takes the hint that the log has reached a position. Infinity stands for an unknown one. */
  onHint(position: number): void {
    this.hinted = Math.max(this.hinted, position);
    this.schedule();
  }

  close(): void {
    this.isClosed = true;
    this.next.cancel();
    this.nextSave.cancel();
    this.failAll();
  }

  /**
   * After {@link close}, sends the last messages and gives up this instance's place, so that another one leads at once.
   */
  leave(onLeft: () => void): void {
    this.onLeft = onLeft;
    if (this.isExchanging) return;
    const nothing = { commands: [], unrevoked: [], revocations: [] };
    this.options.table.exchange(
      this.requestOf({ ...nothing, messages: this.peers.take(), presence: "leaving" }),
      onLeft,
      onLeft,
    );
  }

  private get needsFetch(): boolean {
    const { wanted, separate, hasRoomForBacklog } = this.followed;
    return wanted.size > 0 || separate.hasArrived || (this.backlogAfter !== undefined && hasRoomForBacklog);
  }

  private schedule(): void {
    if (this.isExchanging || this.isClosed) return;
    const { heartbeat, messages, poll } = this.dueMs;
    const isDue = this.hasCallers || this.mustRead || this.needsFetch || this.hinted > this.position;
    this.next.at(Math.max(this.retryMs, isDue ? -Infinity : Math.min(heartbeat, messages, poll)));
  }

  private exchange(): void {
    if (this.isExchanging || this.isClosed) return;
    // Only the reads that have begun by now may rely on the answer.
    const reads = [...this.reads];
    for (const { name } of reads) if (name !== undefined) this.followed.use(name);
    const request = this.requestOf(this.mustRead ? undefined : this.takeWrite());
    this.isExchanging = true;
    this.hinted = 0;
    const end = (handle: () => void): void => {
      try {
        if (!this.isClosed) handle();
      } catch (error) {
        // The store may have applied half of the answer. With an era that the database does not know, the instance
        // starts over.
        this.era = "broken";
        this.options.onError(error);
        this.onFailure(false);
      }
      this.isExchanging = false;
      if (this.onLeft !== undefined) this.leave(this.onLeft);
      this.proceed();
    };
    this.options.table.exchange(
      request,
      (answer) => end(() => this.onAnswer(request, answer, reads)),
      (reason, isDefinite) =>
        end(() => {
          if (this.era !== "") this.options.onWarning(reason);
          // One of the documents may be the cause, and must not make the next exchange fail too.
          for (const name of request.fetch) this.followed.fetchSeparately(name);
          this.onFailure(isDefinite && request.write !== undefined);
        }),
    );
  }

  /** Begins what has become possible now that an exchange or a separate fetch has ended. */
  private proceed(): void {
    if (this.isClosed) return;
    const { separate, hasRoomForBacklog } = this.followed;
    const needs = [
      ...Array.from(this.calls, ({ command }) => documentsOf(command)),
      ...Array.from(this.reads, ({ name }) => (name === undefined ? [] : [name])),
    ];
    this.hasCallers = needs.some((names) => !names.some((name) => separate.has(name)));
    const name = separate.begin(needs.flat(), this.isLeader && hasRoomForBacklog, this.options.clock.now());
    if (name !== undefined) this.fetch(name);
    this.schedule();
  }

  private fetch(name: string): void {
    const { table, clock } = this.options;
    const end = (answer?: FetchAnswer): void => {
      this.followed.separate.end(answer, clock.now());
      this.proceed();
    };
    table.fetch({ era: this.era, name }, end, (reason) => {
      // If the instance has started over meanwhile, it may have the document by now.
      if (!this.isClosed && this.followed.separate.has(name))
        this.failDocument(name, `the document ${name} cannot be read: ${reason}`);
      end();
    });
  }

  /** Saves some of the snapshots that are due. A failure fails no call, because the log still has the entries. */
  private save(): void {
    if (this.isSaving || this.isClosed || !this.isLeader) return;
    const [{ table, clock, onWarning }, { era, position }] = [this.options, this];
    const snapshots = this.followed.dueSnapshots(this.nowMs);
    if (snapshots.length === 0) return;
    this.isSaving = true;
    const end = (failure?: string): void => {
      this.isSaving = false;
      if (this.isClosed) return;
      for (const snapshot of snapshots) snapshot.end(failure === undefined);
      this.nextSave.at(clock.now() + SNAPSHOT_MS);
      // If several snapshots have failed together, the retries will show which of them is the cause.
      if (failure !== undefined && snapshots.length === 1)
        onWarning(`the snapshot of ${snapshots[0]!.name} was not saved, and will be tried again: ${failure}`);
    };
    table.save({ era, position, snapshots }, () => end(), end);
  }

  private requestOf(write: TableWrite | undefined): TableRequest {
    const [{ instance, hasHook, documents }, { era, position, followed }] = [this.options, this];
    const request = { instance, hasHook, era, position, epoch: documents.revocations.epoch };
    if (write !== undefined) return { ...request, write, fetch: [] };
    const backlogAfter = followed.wanted.size < FETCHED && followed.hasRoomForBacklog ? this.backlogAfter : undefined;
    return { ...request, fetch: [...followed.wanted].slice(0, FETCHED), backlogAfter };
  }

  /** Puts together all that is ready to be written. Returns undefined if there is nothing. */
  private takeWrite(): TableWrite | undefined {
    const [{ clock, documents }, { followed, dueMs }] = [this.options, this];
    // Count what is due within 2 ms as due now, because a timer may fire a little early.
    const nowMs = clock.now() + 2;
    const isHeartbeat = nowMs >= dueMs.heartbeat;
    const batch = new TableBatch();
    const needed = new Set([...this.calls].flatMap(({ command }) => documentsOf(command)));
    for (const call of this.calls) {
      if (batch.bytes > WRITE_BYTES) break;
      const missing = documentsOf(call.command).filter((name) => !followed.use(name));
      if (missing.length === 0) batch.add(call, documents.revocations);
    }
    // Documents may be forgotten only here, between two writes. While a write is under way, the instance needs its
    // documents to learn the commands' results.
    if (isHeartbeat) followed.sweep(this.isLeader, (name) => needed.has(name) || this.listener.isOpen(name));
    if (batch.calls.size === 0 && !isHeartbeat && nowMs < dueMs.messages) return undefined;
    if (isHeartbeat) dueMs.heartbeat = clock.now() + HEARTBEAT_MS;
    dueMs.messages = Infinity;
    this.batch = batch;
    const { commands, revocations, unrevoked } = batch;
    const presence = isHeartbeat ? "staying" : undefined;
    return { commands, revocations, unrevoked: [...unrevoked], messages: this.peers.take(), presence };
  }

  private onAnswer(request: TableRequest, { writtenAfter, unseen }: TableAnswer, reads: readonly Read[]): void {
    const [{ write }, { followed }] = [request, this];
    this.isCutOff = false;
    if (writtenAfter !== undefined) {
      this.batch!.writtenAfter = writtenAfter;
      if (write!.presence === "staying") this.nextSave.at(-Infinity);
    } else if (write !== undefined) {
      // Nothing was written, so the calls go into a later write.
      this.batch = undefined;
    }
    this.mustRead = true;
    if (unseen === undefined) return;
    this.apply(request, unseen);
    for (const [call, result] of this.batch?.calls ?? []) this.endCall(call, { type: "done", result: result() });
    this.batch = undefined;
    for (const read of reads)
      if (read.name === undefined || (this.reads.has(read) && followed.use(read.name))) this.endRead(read, true);
    this.guarded(() => this.peers.receive(unseen));
    this.mustRead = write !== undefined && this.needsFetch;
  }

  private apply({ fetch }: TableRequest, unseen: UnseenState): void {
    const [{ documents, instance, clock, isListening }, { followed }] = [this.options, this];
    if (unseen.isReset) this.startOver();
    if (unseen.position !== this.position) this.grewMs = clock.now();
    const isBusy = unseen.instances.length > 1 && clock.now() - this.grewMs < STILL_MS;
    this.dueMs.poll = isListening() ? Infinity : clock.now() + (isBusy ? POLL_MS : IDLE_POLL_MS);
    [this.era, this.position, this.nowMs] = [unseen.era, unseen.position, unseen.timeMs];
    // Revocations come first, so that a revoked reader gets none of the later edits.
    for (const revocation of unseen.revocations) documents.revocations.set(revocation);
    if (unseen.revocations.length > 0) documents.onRevoked();
    for (const entry of unseen.entries) {
      followed.separate.onEntry(entry);
      const result = followed.apply(entry);
      if (result !== undefined) this.batch?.onApplied(entry.position, result);
      if (this.isLeader && !followed.use(entry.name)) followed.separate.prioritize(entry.name, clock.now());
    }
    // The fetched documents come after the entries, because they already include those.
    for (const [at, document] of unseen.documents.entries()) {
      if (document === "large") followed.fetchSeparately(fetch[at]!);
      else this.follow(fetch[at]!, document);
    }
    const arrived = followed.separate.take(unseen.position);
    if (arrived !== undefined) this.follow(arrived.name, arrived);
    if (unseen.backlog !== undefined && this.isLeader) {
      for (const name of unseen.backlog) followed.use(name);
      this.backlogAfter = unseen.backlog[BACKLOG_NAMES - 1];
    }
    this.lead(unseen.instances[0] === instance);
  }

  private startOver(): void {
    const { documents, onWarning } = this.options;
    if (this.era !== "") {
      onWarning(
        "the database has restarted or was replaced, or this instance has fallen behind: its editors reconnect",
      );
      this.listener.onFault("this instance has to read its documents again");
      // A waiting command may build on commits that were lost.
      this.failCalls();
    }
    this.lead(false);
    this.followed.clear();
    documents.revocations = new Revocations();
    this.dueMs.heartbeat = -Infinity;
  }

  private follow(name: string, document: FetchedDocument): void {
    if (this.followed.add(name, document)) return this.listener.onFetched(name);
    this.failDocument(name, unreadable(name));
  }

  /** Fails the reads and calls that wait for a document to be fetched. */
  private failDocument(name: string, warning: string): void {
    this.options.onWarning(warning);
    for (const read of [...this.reads].filter((each) => each.name === name)) this.endRead(read, false);
    for (const call of [...this.calls].filter(({ command }) => documentsOf(command).includes(name)))
      this.endCall(call, NOT_EXECUTED);
  }

  private lead(isLeader: boolean): void {
    if (isLeader === this.isLeader) return;
    this.isLeader = isLeader;
    this.backlogAfter = isLeader ? "" : undefined;
    this.listener.onLead(isLeader);
  }

  /** @param isUnwritten - Whether the batch is known not to have been committed. */
  private onFailure(isUnwritten: boolean): void {
    if (isUnwritten) this.batch = undefined;
    this.isCutOff = this.mustRead = true;
    this.retryMs = this.options.clock.now() + RETRY_MS;
    this.followed.wanted.clear();
    this.lead(false);
    this.failAll();
  }

  private failAll(): void {
    const reads = [...this.reads];
    this.failCalls();
    for (const read of reads) this.endRead(read, false);
  }

  private failCalls(): void {
    const [calls, { batch }] = [[...this.calls], this];
    this.batch = undefined;
    for (const call of calls) this.endCall(call, batch?.calls.has(call) ? UNKNOWN : NOT_EXECUTED);
  }

  /**
   * As in a cluster, a callback that throws is called once more with a failure, so that it can release what it holds.
   */
  private endCall(call: Call, outcome: Outcome<DocumentResult>): void {
    if (this.calls.delete(call) && !this.guarded(() => call.reply(outcome))) this.guarded(() => call.reply(UNKNOWN));
  }

  private endRead(read: Read, isCurrent: boolean): void {
    if (this.reads.delete(read) && !this.guarded(() => read.reply(isCurrent))) this.guarded(() => read.reply(false));
  }

  /**
   * Runs a callback, and returns whether it has succeeded. If it throws, the error is reported instead of passed on.
   */
  private guarded(callback: () => void): boolean {
    try {
      callback();
      return true;
    } catch (error) {
      this.options.onError(error);
      return false;
    }
  }
}
