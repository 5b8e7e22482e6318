/**
 * A replica that saves itself in a log, which it shares with the browser's other tabs (see `log-writer.ts`).
 *
 * A tab takes over the actor of an earlier one, so that visits do not add actors. That is safe only if no edit leaves
 * the tab before it is durable (crdt-U2). So this class hides its `Replica`, and its `sync` and `encode` wait for the
 * log.
 */

import {
  atMost,
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  notify,
  QuorateError,
  waitFor,
} from "@quorate/calls";
import type { VersionVector } from "@quorate/clocks";
import { type ChangeListener, type Connection, CrdtError, Replica, type Type } from "@quorate/crdt";
import { asError, checkFunction } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import { type Compaction, LogWriter } from "./log-writer.ts";
import type { Unread, UpdateLog } from "./update-log.ts";

export interface Settings {
  readonly logger: Log;
  readonly onFatal: (error: QuorateError) => void;
  readonly compaction: Compaction;
  /** Waits before a failed write is tried again. */
  readonly pause: () => Promise<void>;
}

const CLOSE_MS = 10_000;

/** A replica that is saved in the browser, and shared between its tabs. `openStoredReplica` returns one. */
export class StoredReplica<Value, Handle> {
  private readonly replica: Replica<Value, Handle>;
  private readonly log: UpdateLog;
  private readonly writer: LogWriter;
  private readonly settings: Settings;
  /** Resolves when the latest round has ended, even with an error. */
  private lastRound: Promise<void> = Promise.resolve();
  /** The round that has not begun yet. All changes until it begins share it. */
  private nextRound: Promise<void> | undefined = undefined;
  /**
   * The calls that send the connections' messages. Each waits for the success of a round that began after it was added.
   */
  private readonly outbox: (() => void)[] = [];
  private isFirstRound = true;
  /** Whether the last round failed. Only the first of several failures is logged. */
  private isFailing = false;
  private isPausing = false;
  private closing: Promise<void> | undefined = undefined;
  /** Why the log is no longer in use. */
  private ended: QuorateError | undefined = undefined;

  constructor(type: Type<Value, Handle>, log: UpdateLog, loaded: Unread, settings: Settings) {
    this.replica = Replica.decode(type, log.actor, loaded.updates);
    this.log = log;
    this.settings = settings;
    this.writer = new LogWriter(this.replica, log, loaded, settings.compaction);
    this.replica.onUpdate((update) => {
      if (this.writer.add(update)) void this.save();
    });
    log.listen(
      () => void this.save(),
      () => this.fail("the browser has deleted or closed the replica's database"),
    );
    // Another tab may have appended something before we began to listen.
    void this.save();
  }

  /** The name under which this tab edits. A later tab takes it over. */
  get actor(): string {
    return this.replica.actor;
  }

  /** The current value as plain data. Each access returns a new copy. */
  get value(): Value {
    return this.replica.value;
  }

  /** A handle through which you can read parts of the value without copying the rest. */
  get root(): Handle {
    return this.replica.root;
  }

  /** The changes that this replica has. Pass it to another replica's `encode` to get the rest. */
  get version(): VersionVector {
    return this.replica.version;
  }

  /**
   * Edits the value at once, as `Replica.mutate` does, and saves the edit in the background.
   * @param wallMs - The time of the edit, which decides between concurrent writes. The default is `Date.now()`.
   * @throws QuorateError `closed`, or `storage` after `onFatal`.
   * @example
   * replica.mutate(({ todos }) => todos.push().title.set("pack"));
   */
  mutate(edit: (handle: Handle) => void, wallMs: number = Date.now()): void {
    this.checkOpen();
    this.replica.mutate(edit, wallMs);
  }

  /**
   * Merges another replica's bytes, as `Replica.merge` does, and saves them in the background.
   * @throws CrdtError if the bytes cannot be merged, and the errors of {@link mutate}.
   * @example
   * replica.merge(new Uint8Array(await response.arrayBuffer()));
   */
  merge(bytes: Uint8Array | readonly Uint8Array[] | undefined, wallMs?: number): boolean {
    this.checkOpen();
    return this.replica.merge(bytes, wallMs);
  }

  /**
   * Like `Replica.observe`, but it also reports the edits of other tabs, and a listener's error goes to the logger.
   * @example
   * const stop = replica.observe(() => render(replica.value));
   */
  observe(listener: ChangeListener, ...more: never[]): () => void {
    checkFunction("listener", listener);
    const { logger } = this.settings;
    return this.replica.observe((...event) => notify(logger, "an observer", () => listener(...event)), ...more);
  }

  /**
   * Like `Replica.sync`, but each message is sent only when its changes have been saved. If `send` throws, the error
   * goes to the logger, and the message is sent again before the next one.
   * @example
   * const connection = replica.sync((message) => socket.send(message));
   */
  sync(send: (message: Uint8Array<ArrayBuffer>) => void, ...more: never[]): Connection {
    checkFunction("send", send);
    this.checkOpen();
    let isClosed = false;
    const unsent: Uint8Array<ArrayBuffer>[] = [];
    const deliver = (message: Uint8Array<ArrayBuffer>): void => {
      if (isClosed) return;
      for (unsent.push(message); unsent.length > 0; unsent.shift()) send(unsent[0]!);
    };
    const connection = this.replica.sync(
      (message) => {
        this.outbox.push(() => deliver(message));
        void this.save();
      },
      ...more,
    );
    return {
      receive: (message, wallMs) => {
        if (this.closing === undefined && this.ended === undefined) connection.receive(message, wallMs);
      },
      close() {
        isClosed = true;
        connection.close();
      },
    };
  }

  /**
   * Like `Replica.encode`, but it resolves only when the encoded changes have been saved, and so are safe to send.
   * @throws the errors of {@link saved}.
   * @example
   * const missing = await replica.encode(serverVersion);
   */
  async encode(
    since?: VersionVector | { readonly [actor: string]: number },
    options: CallOptions = {},
  ): Promise<Uint8Array> {
    const bytes = this.replica.encode(since);
    await this.saved(options);
    return bytes;
  }

  /**
   * Resolves when all changes so far are on disk, and the replica has all that other tabs had saved before this call.
   * There is no timeout by default.
   * @throws QuorateError `storage` if the browser refuses the write, as on a full disk. The changes then stay in
   *   memory, and are tried again each second. The other codes are `closed`, `cancelled` and `unavailable`.
   * @example
   * await replica.saved();
   */
  async saved(options: CallOptions = {}): Promise<void> {
    checkCall(options);
    this.checkOpen();
    await waitFor(this.save(), options, "the changes were not saved", "unknown");
  }

  /**
   * Saves the remaining changes, ends the connections, and leaves the actor to another tab. It waits for at most 10 s
   * by default. The value can still be read afterwards. A page need not call this before it unloads.
   * @throws QuorateError `storage` if changes may not have been saved. The replica is closed all the same.
   * @example
   * await replica.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, CLOSE_MS);
    if (this.closing !== undefined) return this.closing;
    void this.save();
    await (this.closing = atMost(timeoutMs, this.lastRound).then(() => this.end(closedError())));
    if (this.writer.hasUnsaved)
      throw new QuorateError("storage", "the replica was closed with unsaved changes", "unknown");
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private checkOpen(): void {
    if (this.closing !== undefined) throw closedError();
    this.checkNotEnded();
  }

  private checkNotEnded(): void {
    if (this.ended !== undefined) throw this.ended;
  }

  /** Returns a round that begins after this call. Its failure is handled here, so the caller may ignore it. */
  private save(): Promise<void> {
    if (this.nextRound === undefined) {
      this.nextRound = this.lastRound.then(() => this.round());
      this.lastRound = this.nextRound.catch((error: unknown) => void this.retry(error));
    }
    return this.nextRound;
  }

  private async round(): Promise<void> {
    this.nextRound = undefined;
    this.checkNotEnded();
    const { logger } = this.settings;
    const sendable = this.outbox.length;
    // A tab that only reads leaves compaction to those that write. But it does compact when it opens, because tabs that
    // close right after their edits never get to it.
    const compact = this.writer.hasUnsaved || this.isFirstRound ? this.writer.prepareCompaction() : undefined;
    this.isFirstRound = false;
    try {
      await this.writer.round();
    } catch (cause) {
      if (cause instanceof CrdtError) this.fail(`another tab's edit cannot be merged (${cause.message})`);
      this.checkNotEnded();
      throw new QuorateError("storage", `the changes are not saved yet: ${asError(cause).message}`, "unknown", {
        cause,
      });
    }
    if (this.ended !== undefined) return;
    this.isFailing = false;
    for (const deliver of this.outbox.splice(0, sendable)) notify(logger, "send", deliver);
    compact?.().catch((err: unknown) => logger.warn({ err }, "the stored replica could not be compacted"));
  }

  private async retry(err: unknown): Promise<void> {
    if (this.ended !== undefined) return;
    if (!this.isFailing) this.settings.logger.error({ err }, "the replica sends nothing until it can be saved again");
    this.isFailing = true;
    if (this.isPausing) return;
    this.isPausing = true;
    await this.settings.pause();
    this.isPausing = false;
    void this.save();
  }

  private fail(reason: string): void {
    if (this.ended !== undefined) return;
    const error = new QuorateError("storage", `${reason}: reload the page`, "never");
    this.end(error);
    notify(this.settings.logger, "onFatal", () => this.settings.onFatal(error));
  }

  private end(reason: QuorateError): void {
    if (this.ended === undefined) this.log.close();
    this.ended ??= reason;
  }
}

function closedError(): QuorateError {
  return new QuorateError("closed", "the replica is closed", "never");
}
