/**
 * A client's handle on an open file or directory. Changes through one handle are numbered and sent one at a time. A
 * retry keeps its number, so each change is executed only once. Acquiring the lock counts as a change, so later changes
 * wait until the lock is granted.
 */

import {
  atMost,
  CALL_OPTIONS,
  type CallOptions,
  type CloseOptions,
  closeTimeout,
  type Limit,
  notify,
  pause,
} from "@quorate/calls";
import { checkText, checkWholeNumber, OneAtATime, type OptionNames } from "@quorate/kernel";
import { type Acl, type EventName, type LockMode, sequencerText, type Stat } from "@quorate/chubby-protocol";
import type { Log } from "@quorate/net/log";

import { base64Of, checkAcl, modeOf, withLimit } from "./arguments.ts";
import { ChubbyError, hasReason } from "./errors.ts";
import { awaitRelease, HeldLock } from "./held-lock.ts";
import type { LiveSession } from "./live-session.ts";
import { type JsonAnswer, untilAnswered } from "./master-client.ts";

export interface AcquireOptions extends CallOptions {
  /** The mode in which to take the lock. Default `exclusive`. */
  readonly mode?: LockMode | undefined;
  /**
   * The longest wait for the lock, in milliseconds. The call then rejects as `busy` if another client holds the lock,
   * and otherwise as `unavailable`. By default there is no limit, even during an outage.
   */
  readonly timeoutMs?: number | undefined;
}

export interface ChangeOptions extends CallOptions {
  /**
   * Makes the change a compare-and-swap: it happens only if the file has this generation. That is the content
   * generation for `write`, and the ACL generation for `setAcl`.
   */
  readonly generation?: number | undefined;
}

export type FileListener = (event: EventName, path: string) => void;

export interface FileContents {
  readonly contents: Uint8Array;
  readonly stat: Stat;
}

/**
 * What a call does about failed attempts, besides trying again.
 * @internal
 */
export interface Retrying {
  /** Returns the body of each further attempt. */
  readonly repetition: () => object;
  /** Is called after each attempt that has failed, but may have been executed or may still be. */
  readonly onUnknown: (() => void) | undefined;
}

type Requested = Extract<JsonAnswer, { readonly type: "requested" }>;

/**
 * The part of the client that files use.
 * @internal
 */
export interface FileCalls {
  readonly logger: Log;
  readonly timeoutMs: number;
  /** The changes of all files that are in progress. Closing the client waits for them. */
  readonly running: Set<Promise<unknown>>;
  read(path: string, limit?: Limit): Promise<FileContents | undefined>;
  call(name: string, body: object, limit?: Limit, retrying?: Retrying): Promise<JsonAnswer>;
  onClosed(handle: number): void;
}

/** @internal */
export const ACQUIRE_OPTIONS: OptionNames<AcquireOptions> = { mode: true, ...CALL_OPTIONS };
const CHANGE_OPTIONS: OptionNames<ChangeOptions> = { generation: true, ...CALL_OPTIONS };

/**
 * If a lock is granted while the session's lease is in doubt ("jeopardy"), the client waits this long and asks again.
 */
const JEOPARDY_MS = 50;

export class OpenFile {
  readonly path: string;
  /** Whether the `open` call that returned this handle created the file. */
  readonly isCreated: boolean;
  readonly instance: number;
  /**
   * The function that `HeldLock.release` calls. `Chubby.lock` replaces it with one that closes the file.
   * @internal
   */
  releaseLock: () => Promise<void> = () => this.giveUp();
  /**
   * The master's answer to `openAndAcquire`, if that call has opened this handle. The first {@link acquireWithin} uses
   * it, because the lock has already been requested, and may even be held.
   * @internal
   */
  requested: Requested | undefined;
  private readonly calls: FileCalls;
  private readonly session: LiveSession;
  private readonly handle: number;
  private readonly listener: FileListener | undefined;
  private sequence = 0;
  private readonly changes = new OneAtATime();
  private lock: HeldLock | undefined;
  /**
   * Counts how often the lock was released or may have been lost. If the count changes during an `acquire` call,
   * `take` knows that the answer may be outdated.
   */
  private losses = 0;
  private isInvalid = false;
  /** The changes through this handle that are in progress. `close` waits for them. */
  private readonly running = new Set<Promise<unknown>>();
  /** Number of calls that are waiting for the lock. */
  private waiting = 0;
  /** Whether a caller is waiting for the result of `acquire` or `tryAcquire`. */
  private isAsked = false;
  private closing: Promise<unknown> | undefined;
  private closed: Promise<void> | undefined;

  /** @internal */
  constructor(
    calls: FileCalls,
    session: LiveSession,
    about: Pick<OpenFile, "path" | "isCreated" | "instance"> & { readonly handle: number },
    listener: FileListener | undefined,
  ) {
    this.calls = calls;
    this.session = session;
    this.path = about.path;
    this.isCreated = about.isCreated;
    this.instance = about.instance;
    this.handle = about.handle;
    this.listener = listener;
  }

  /**
   * Whether the handle can still be used: it is not closed, has not heard `handleInvalid`, and its session has not
   * expired.
   */
  get isOpen(): boolean {
    return (this.closing ?? this.closed) === undefined && !this.isInvalid && !this.session.hasExpired;
  }

  /** Whether the handle's session has expired, which also ends its lock. */
  get hasExpired(): boolean {
    return this.session.hasExpired;
  }

  /**
   * Reads the file's contents and metadata, perhaps from the cache.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `invalidHandle` if the file was
   *   deleted.
   * @example
   * const text = new TextDecoder().decode((await file.read()).contents);
   */
  async read(options?: CallOptions): Promise<FileContents> {
    this.checkOpen();
    const file = await withLimit(options, (limit) => this.calls.read(this.path, limit));
    if (file?.stat.instance === this.instance) return file;
    throw new ChubbyError("invalidHandle", `${this.path} was deleted`);
  }

  /**
   * Replaces the contents. Returns the new content generation, a number that increases with each write.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `expired` if the session has ended.
   *   If its `outcome` is `unknown`, the file may have been written, or may still be written later.
   * @throws ChubbyError `staleGeneration`, `staleSequencer`, `permission`, or `invalidHandle` if the file was deleted.
   *   Nothing was changed then.
   * @example
   * const generation = await file.write("4");
   * await file.write("5", { generation });
   */
  async write(contents: Uint8Array | string, options?: ChangeOptions): Promise<number> {
    const body = { contents: base64Of(contents), generation: generationOf(options) };
    const answer = await this.change("set", body, options, CHANGE_OPTIONS);
    return answer.type === "written" ? answer.generation : 0;
  }

  /**
   * Replaces the names of the file's access control lists.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `expired` if the session has ended.
   *   If its `outcome` is `unknown`, the change may have happened, or may still.
   * @throws ChubbyError `staleGeneration`, `permission`, or `invalidHandle` if the file was deleted. Nothing was
   *   changed then.
   * @example
   * const { stat } = await file.read();
   * await file.setAcl({ ...stat.acl, write: "admins" }, { generation: stat.aclGeneration });
   */
  async setAcl(acl: Acl, options?: ChangeOptions): Promise<void> {
    checkAcl(acl);
    await this.change("setAcl", { acl, generation: generationOf(options) }, options, CHANGE_OPTIONS);
  }

  /**
   * Deletes the file, or the directory if it is empty.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `expired` if the session has ended.
   *   If its `outcome` is `unknown`, the file may have been deleted, or may still be deleted later.
   * @throws ChubbyError `notEmpty`, `permission`, or `invalidHandle` if the file was deleted. Nothing was changed
   *   then.
   * @example
   * await file.delete();
   */
  async delete(options?: CallOptions): Promise<void> {
    await this.change("delete", {}, options);
  }

  /**
   * Waits for the file's lock. A handle serves one holder at a time, so concurrent callers use `Chubby.lock` instead.
   * @throws ChubbyError `badRequest` if this handle holds the lock already, or waits for it.
   * @throws ChubbyError `expired` if the session has ended, `permission`, or `invalidHandle` if the file was deleted.
   * @throws QuorateError `busy` or `unavailable` after `timeoutMs`, or `cancelled`. The client then withdraws the
   *   request.
   * @example
   * const lock = await file.acquire({ timeoutMs: 5000 });
   */
  async acquire(options?: AcquireOptions): Promise<HeldLock> {
    const mode = modeOf(options);
    return this.askAlone(options, (limit) => this.acquireWithin(mode, limit));
  }

  /** @internal */
  acquireWithin(mode: LockMode, limit: Limit | undefined): Promise<HeldLock> {
    this.waiting++;
    return this.request(limit, async () => {
      const { requested } = this;
      this.requested = undefined;
      if (requested?.lock === "held" && this.losses === 0 && this.session.isValid) {
        this.sequence++;
        return this.hold(requested.generation, mode);
      }
      if (requested?.lock === "waiting" && limit !== undefined) limit.isBusy = true;
      // The master answers a waiting request late. So if the wait has a timeout, first find out whether the lock is
      // busy.
      if (limit?.timeoutMs !== undefined && (requested?.lock ?? "none") === "none") {
        const lock = await this.takeIfFree(mode, limit);
        if (lock !== undefined) return lock;
        limit.isBusy = true;
      }
      return this.take(mode, true, limit);
    }).finally(() => this.waiting--);
  }

  /**
   * Takes the file's lock if it is free. Resolves to `undefined` if another handle holds it.
   * @throws ChubbyError `badRequest` if this handle holds the lock already, or waits for it.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, `expired` if the session has ended,
   *   `permission`, or `invalidHandle` if the file was deleted. If its `outcome` is `unknown`, the session may hold
   *   the lock: release it, or close the file.
   * @example
   * const lock = await file.tryAcquire({ mode: "shared" });
   */
  async tryAcquire(options?: AcquireOptions): Promise<HeldLock | undefined> {
    const mode = modeOf(options);
    return this.askAlone(options, (limit) => this.request(limit, () => this.takeIfFree(mode, limit)));
  }

  /**
   * Gives up the lock. To stop waiting for it, abort the signal of {@link acquire}.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, `expired` if the session has ended, or
   *   `invalidHandle` if the file was deleted. After a timeout or an abort, the client keeps trying in the
   *   background, and the lock ends with the session at the latest.
   * @example
   * await file.release();
   */
  async release(options: CallOptions = {}): Promise<void> {
    this.checkOpen();
    await awaitRelease(() => this.giveUp(), options, this.calls.timeoutMs);
  }

  /**
   * Ties later changes through this handle to a lock: they fail with `staleSequencer` once that lock is no longer held.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `expired` if the session has ended.
   *   If its `outcome` is `unknown`, the sequencer may have been set.
   * @throws ChubbyError `staleSequencer` if the lock is lost already, or `invalidHandle` if the file was deleted.
   *   Nothing was changed then.
   * @example
   * await file.setSequencer(lock.sequencer);
   */
  async setSequencer(sequencer: string, options?: CallOptions): Promise<void> {
    checkText("sequencer", sequencer);
    await this.change("setSequencer", { sequencer }, options);
  }

  /**
   * Closes the handle and releases its lock. An ephemeral file is deleted when its last handle is closed.
   *
   * It waits for changes that are in progress, and for the master's confirmation, for at most `timeoutMs` in all. An
   * outage does not make it reject: the client keeps trying in the background, and the handle ends with the session at
   * the latest.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await file.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, this.calls.timeoutMs);
    await (this.closing ??= this.end(timeoutMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Closes the handle at once, and resolves when the master has confirmed that.
   * @internal
   */
  closeNow(): Promise<void> {
    this.endLock();
    const { handle, session } = this;
    const send = () => this.calls.call("close", { session: session.name, handle });
    return (this.closed ??= this.retryRelease(send).then(() => this.calls.onClosed(handle)));
  }

  /**
   * Ends the lock if it is no longer valid after a failover.
   * @internal
   */
  async checkLock(isValid: (sequencer: string) => Promise<boolean>): Promise<void> {
    // A grant from the old master may still be on its way, and is as doubtful as a lock that is already held.
    this.losses++;
    const { lock } = this;
    if (lock !== undefined && !(await isValid(lock.sequencer)) && this.lock === lock) this.endLock();
  }

  /** @internal */
  get isWatched(): boolean {
    return this.listener !== undefined;
  }

  /**
   * Asks the master whether the file that this handle has opened was deleted.
   * @internal
   */
  async isDeleted(): Promise<boolean> {
    const answer = await this.whileSessionLives(() => this.calls.call("get", { path: this.path }), undefined);
    return answer.type === "file" && answer.stat?.instance !== this.instance;
  }

  /**
   * Marks the held lock as lost or given up, which aborts its signal.
   * @internal
   */
  endLock(): void {
    this.losses++;
    this.lock?.end();
    this.lock = undefined;
  }

  /**
   * Stops the use of the held lock while the session is in jeopardy. The handle keeps the lock, because the cell does
   * so too if the session survives (Burrows 2006, §2.8).
   * @internal
   */
  suspendLock(): void {
    this.lock?.end();
  }

  /** @internal */
  resumeLock(): void {
    this.lock?.resume();
  }

  /** @internal */
  notify(event: EventName, path: string): void {
    if (event === "handleInvalid") this.isInvalid = true;
    if (event === "lockLost" || event === "handleInvalid") this.endLock();
    // A listener may answer `handleInvalid` by opening the file again, which would undo a `close`.
    if (event === "handleInvalid" && (this.closing ?? this.closed) !== undefined) return;
    notify(this.calls.logger, `the onEvent listener of ${this.path}`, () => this.listener?.(event, path));
  }

  private async end(timeoutMs: number): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    if (this.running.size > 0) await atMost(timeoutMs, Promise.allSettled(this.running));
    // An error means that the session or the client has ended, and the handle with it.
    await atMost(
      Math.max(0, endMs - performance.now()),
      this.closeNow().catch(() => {}),
    );
  }

  private checkOpen(): void {
    if (this.closing !== undefined) throw new ChubbyError("closed", `${this.path} is closed`);
    this.checkHandle();
  }

  /**
   * Refuses calls once the `close` request is on its way. Otherwise a later `acquire` could overtake that request and
   * succeed, just before the `close` releases that lock again.
   */
  private checkHandle(): void {
    if (this.closed !== undefined) throw new ChubbyError("invalidHandle", `${this.path} was closed`);
  }

  private async giveUp(): Promise<void> {
    this.endLock();
    await this.changes.run(() => {
      // Mark the lock as ended a second time. An `acquire` that was queued before this release may have obtained it
      // meanwhile.
      this.endLock();
      return this.sendRelease();
    });
  }

  private sendRelease(): Promise<void> {
    const sequence = ++this.sequence;
    return this.retryRelease(() => this.send("release", {}, sequence));
  }

  /**
   * Repeats a request that frees the lock for as long as the session may live. If the client gave up and the session
   * survived the outage, the lock would stay held.
   */
  private async retryRelease(send: () => Promise<unknown>): Promise<void> {
    for (;;) {
      try {
        return void (await send());
      } catch (error) {
        if (!hasReason(error, "unreachable")) throw error;
        if (this.hasExpired) return;
      }
    }
  }

  /** @throws ChubbyError `expired` if no master answers before the session expires. */
  private whileSessionLives<T>(send: () => Promise<T>, limit: Limit | undefined): Promise<T> {
    return untilAnswered(() => {
      this.checkSession();
      return send();
    }, limit);
  }

  private checkSession(): void {
    // If the client was closed, the request itself fails, with the reason `closed`.
    if (this.session.isClosed) return;
    if (this.hasExpired) throw new ChubbyError("expired", `the session of ${this.path} has expired`, "unknown");
  }

  private hold(generation: number, mode: LockMode): HeldLock {
    const { path, session } = this;
    const sequencer = sequencerText({ mode, generation, path });
    if (this.lock?.sequencer === sequencer && this.lock.isHeld) return this.lock;
    // If this handle still has an earlier lock, mark it as ended. That lock was lost, but the event that says so may
    // not have arrived yet.
    this.lock?.end();
    const lock: HeldLock = new HeldLock(
      sequencer,
      generation,
      () => session.isValid,
      () => (this.isSuperseded(lock) ? Promise.resolve() : this.releaseLock()),
      this.calls.timeoutMs,
    );
    return (this.lock = lock);
  }

  /**
   * Whether this handle has asked for the lock again since it lost `lock`. Releasing `lock` must then do nothing,
   * because a release applies to the whole handle, and would give up the new lock or the wait for it.
   */
  private isSuperseded(lock: HeldLock): boolean {
    return this.lock === undefined ? this.waiting > 0 : this.lock !== lock;
  }

  /**
   * Runs a caller's request for the lock, unless the handle serves another caller. The cell knows only handles, so both
   * callers would hold the lock together.
   */
  private async askAlone<T>(options: CallOptions | undefined, take: (limit?: Limit) => Promise<T>): Promise<T> {
    const inUse = (): ChubbyError => {
      const remedy = "release it first, or call cell.lock(path), which lets concurrent callers take turns";
      return new ChubbyError("badRequest", `this handle already holds or awaits the lock of ${this.path}: ${remedy}`);
    };
    const ask = async (limit?: Limit): Promise<T> => {
      // Ask the cell, because the caller may have learnt of the lock's loss before the event has arrived here.
      if (this.lock?.isHeld === true) {
        const answer = await this.calls.call("check", { sequencer: this.lock.sequencer }, limit);
        if (answer.type === "checked" && answer.isValid) throw inUse();
      }
      return take(limit);
    };
    if (this.isAsked) throw inUse();
    this.isAsked = true;
    try {
      return await withLimit(options, ask, ACQUIRE_OPTIONS, this.path);
    } finally {
      this.isAsked = false;
    }
  }

  /** Queues a request for the lock, and withdraws it if the limit is reached. */
  private async request<T>(limit: Limit | undefined, take: () => Promise<T>): Promise<T> {
    this.checkOpen();
    return this.changes.run(async () => {
      const signal = limit?.signal;
      signal?.throwIfAborted();
      const withdraw = (): void => {
        // The release below also gives up a lock that an earlier call obtained, so mark that lock as ended.
        this.endLock();
        limit!.leaving = this.sendRelease().catch(() => {});
      };
      // The listener stays after a success, because the limit may still be reached before the caller has the lock.
      signal?.addEventListener("abort", withdraw, { once: true });
      try {
        return await take();
      } finally {
        // Wait for the release to complete. The server rejects a change whose sequence number is below the last one, so
        // the next change must not overtake it.
        await limit?.leaving;
      }
    });
  }

  private async takeIfFree(mode: LockMode, limit: Limit | undefined): Promise<HeldLock | undefined> {
    try {
      return await this.take(mode, false, limit);
    } catch (error) {
      if (hasReason(error, "busy")) return undefined;
      throw error;
    }
  }

  /** Repeats the `acquire` request, with the same sequence number, until the lock is held under a valid lease. */
  private async take(mode: LockMode, isPatient: boolean, limit: Limit | undefined): Promise<HeldLock> {
    const sequence = ++this.sequence;
    for (;;) {
      this.checkSession();
      const { losses } = this;
      const send = () => this.send("acquire", { mode, isPatient }, sequence, limit);
      // A waiting request must outlast an outage, because the cell keeps it in the queue and may grant it afterwards.
      const answer = await (isPatient ? this.whileSessionLives(send, limit) : send());
      // Ask again if the lock is not granted yet. Also ask again if a lock was lost during the call, because the answer
      // may then be outdated.
      if (answer.type === "waiting" || losses !== this.losses) continue;
      if (answer.type !== "held") throw new Error(`unexpected response to acquire: ${answer.type}`);
      if (this.session.isValid) return this.hold(answer.generation, mode);
      // The lock was granted, but the session's lease is in doubt ("jeopardy"). The session may expire and the lock
      // pass to another client without this one noticing. So wait and ask again instead of returning the lock.
      await pause(JEOPARDY_MS);
    }
  }

  private async change(
    name: string,
    body: object,
    options: CallOptions | undefined,
    known?: Readonly<Record<string, true>>,
  ): Promise<JsonAnswer> {
    this.checkOpen();
    const send = (limit?: Limit) => this.changes.run(() => this.send(name, body, ++this.sequence, limit));
    const change = withLimit(options, send, known);
    // A change that is queued behind a wait for the lock has not begun, so `close` does not wait for it.
    if (this.waiting > 0) return change;
    this.running.add(change);
    this.calls.running.add(change);
    try {
      return await change;
    } finally {
      this.running.delete(change);
      this.calls.running.delete(change);
    }
  }

  private async send(name: string, body: object, sequence: number, limit?: Limit): Promise<JsonAnswer> {
    this.checkHandle();
    const { handle, session } = this;
    return this.calls.call(name, { session: session.name, handle, sequence, ...body }, limit);
  }
}

function generationOf(options: ChangeOptions | undefined): number | undefined {
  checkWholeNumber("generation", options?.generation, 0);
  return options?.generation;
}
