/**
 * The client of a cell. It keeps a session, finds the master again after a fail-over, and reads from a cache that the
 * master keeps consistent. Calls wait while no master answers, by default up to the grace period.
 */

import {
  atMost,
  CALL_OPTIONS,
  type CallOptions,
  checkCall,
  checkTimeout,
  type CloseOptions,
  closeTimeout,
  type Limit,
  notify,
  requestMs,
} from "@quorate/calls";
import { checkTls } from "@quorate/calls/node";
import {
  checkChoice,
  checkFlag,
  checkFunction,
  checkOptionNames,
  checkText,
  checkTypes,
  checkWholeNumber,
  MultiMap,
  type OptionNames,
} from "@quorate/kernel";
import {
  type Acl,
  type EventName,
  type Interest,
  INTERESTS,
  type LockMode,
  type Right,
  RIGHTS,
  SESSION_DEFAULTS,
  type SessionSettings,
  type Stat,
} from "@quorate/chubby-protocol";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import { base64Of, checkAcl, modeOf, withLimit } from "./arguments.ts";
import { SuspendAwareClock } from "./clock.ts";
import { ChubbyError, closed, hasReason, isRead, refusal } from "./errors.ts";
import type { HeldLock } from "./held-lock.ts";
import { ANSWER_MS, LiveSession, type SessionEvent, type SessionListener } from "./live-session.ts";
import { type JsonAnswer, MasterClient, type MasterOptions, untilAnswered } from "./master-client.ts";
import {
  ACQUIRE_OPTIONS,
  type AcquireOptions,
  type FileCalls,
  type FileContents,
  OpenFile,
  type Retrying,
} from "./open-file.ts";
import { callOpen, LockRequest } from "./open-requests.ts";

export interface ChubbyOptions extends MasterOptions {
  readonly onEvent?: ((event: SessionEvent) => void) | undefined;
  /**
   * How long a call waits for a master, in milliseconds, unless it has its own `timeoutMs`. It does not limit the wait
   * for a lock. Default: the grace period of sessions, 45 s.
   */
  readonly timeoutMs?: number | undefined;
  /** The cell's session settings. Pass them only if the nodes do not use the defaults. */
  readonly settings?: SessionSettings | undefined;
  /**
   * Receives the errors that your event listeners throw, and a warning if `lock` finds no master within `timeoutMs`. By
   * default they are printed to the console.
   */
  readonly logger?: Log | undefined;
}

export interface OpenFileOptions extends CallOptions {
  /** The rights to open the file with. Default: `read` and `write`, which includes locking. */
  readonly rights?: readonly Right[] | undefined;
  readonly interests?: readonly Interest[] | undefined;
  /**
   * Receives the events that `interests` selects. It also receives `handleInvalid` when the file is deleted or the
   * session expires. That is the handle's last event, so open the file again to keep watching it.
   */
  readonly onEvent?: ((event: EventName, path: string) => void) | undefined;
  /**
   * The lock-delay: if this client is lost while it holds the lock, nobody can take the lock for this long. At most a
   * minute. Default 0.
   */
  readonly lockDelayMs?: number | undefined;
  /** Whether a missing file is created (`may`), or the file has to be new (`must`). Default `never`. */
  readonly create?: "never" | "may" | "must" | undefined;
  readonly isDirectory?: boolean | undefined;
  /** The file is deleted once no client has it open. */
  readonly isEphemeral?: boolean | undefined;
  /** The initial contents, if the file is created. */
  readonly contents?: Uint8Array | string | undefined;
  /** The ACL, if the file is created. Default: the ACL of its directory. */
  readonly acl?: Acl | undefined;
}

/** A lock that `Chubby.lock` has returned, with the handle that was opened for it. */
interface GrantedLock {
  readonly file: OpenFile;
  readonly lock: HeldLock;
  readonly lockDelayMs: number;
}

export type FileLockStatus = Extract<JsonAnswer, { readonly type: "lock" }>;

const CHUBBY_OPTIONS: OptionNames<ChubbyOptions> = {
  endpoints: true,
  tls: true,
  token: true,
  timeoutMs: true,
  onEvent: true,
  logger: true,
  settings: true,
};
const SETTINGS: OptionNames<SessionSettings> = { leaseMs: true, holdMs: true, clockDriftPermille: true, graceMs: true };
const OPEN_OPTIONS: OptionNames<OpenFileOptions> = {
  rights: true,
  interests: true,
  onEvent: true,
  lockDelayMs: true,
  create: true,
  isDirectory: true,
  isEphemeral: true,
  contents: true,
  acl: true,
  ...CALL_OPTIONS,
};
const LOCK_OPTIONS: OptionNames<AcquireOptions & OpenFileOptions> = { ...ACQUIRE_OPTIONS, ...OPEN_OPTIONS };
const MAX_DELAY_MS = 60_000;

/**
 * A session with a cell, for its locks and its cached files.
 *
 * Every call that waits takes `{ signal, timeoutMs }` in its last argument. An aborted signal rejects it with a
 * QuorateError `cancelled`.
 */
export class Chubby {
  private readonly master: MasterClient;
  private readonly settings: SessionSettings;
  private readonly timeoutMs: number;
  private readonly onEvent: ((event: SessionEvent) => void) | undefined;
  private readonly calls: FileCalls;
  private readonly clock = new SuspendAwareClock();
  private beginning: Promise<LiveSession> | undefined;
  private live: LiveSession | undefined;
  /** Open files of the session, by handle. */
  private readonly files = new Map<number, OpenFile>();
  /** The events of handles that are being opened. An event can overtake the answer to its handle's `open`. */
  private readonly earlyEvents = new Map<number, [EventName, string][]>();
  /** The locks that {@link lock} has returned and that have not been released, by path. */
  private readonly locks = new MultiMap<string, GrantedLock>();
  private handles = 0;
  private isClosed = false;
  private closing: Promise<void> | undefined;

  /**
   * Creates a client, which connects on its first call.
   * @throws TypeError or RangeError for a wrong option.
   * @example
   * const cell = new Chubby({ endpoints: ["10.0.0.1:7500", "10.0.0.2:7500", "10.0.0.3:7500"] });
   */
  constructor(options: ChubbyOptions) {
    checkOptionNames(options, CHUBBY_OPTIONS);
    const { onEvent, settings = SESSION_DEFAULTS, timeoutMs, logger = consoleLog, ...master } = options;
    if (!Array.isArray(master.endpoints)) throw new TypeError('endpoints must be an array, such as ["10.0.0.1:7500"]');
    if (master.endpoints.join().includes("://")) {
      throw new TypeError('each endpoint must be a host and a port, such as "10.0.0.1:7500", not a URL');
    }
    checkTls(master.tls);
    // The message must not show the value, because it is a secret.
    if (typeof (master.token ?? "") !== "string") throw new TypeError("token must be a string");
    if (onEvent !== undefined) checkFunction("onEvent", onEvent);
    checkOptionNames(settings, SETTINGS, "settings");
    checkTypes(settings, SESSION_DEFAULTS, "settings");
    checkTimeout(timeoutMs);
    checkLogger(logger);
    this.master = new MasterClient(master);
    this.settings = settings;
    this.timeoutMs = timeoutMs ?? settings.graceMs;
    this.onEvent = onEvent;
    this.calls = {
      logger,
      timeoutMs: this.timeoutMs,
      running: new Set(),
      read: (path, limit) => this.readWithin(path, limit),
      call: (name, body, limit, retrying) => this.call(name, body, limit, retrying),
      onClosed: (handle) => void this.files.delete(handle),
    };
  }

  /**
   * Begins a session. You need not call this, because every other call begins one if necessary.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`. It is safe to retry.
   * @example
   * await cell.connect({ timeoutMs: 5000 });
   */
  async connect(options?: CallOptions): Promise<void> {
    await withLimit(options, (limit) => this.current(limit));
  }

  /** Whether the session is valid now: its locks are held, and its ephemeral files exist. */
  get isCertain(): boolean {
    return this.live?.isValid === true;
  }

  /**
   * Reads a file's contents and metadata, or `undefined` if it does not exist. The result may come from the cache,
   * which the master keeps consistent (Burrows 2006, §2.7).
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, `permission` if the ACL forbids reading,
   *   or `expired` if the session has just ended. It is safe to retry.
   * @example
   * const limits = await cell.read("/config/limits");
   */
  async read(path: string, options?: CallOptions): Promise<FileContents | undefined> {
    checkText("path", path);
    return withLimit(options, (limit) => this.readWithin(path, limit));
  }

  private async readWithin(path: string, limit: Limit | undefined): Promise<FileContents | undefined> {
    const { session, name } = await this.current(limit);
    const cached = session.cached(this.clock.now(), path);
    if (cached !== undefined) return contentsOf(cached);
    const request = session.request(this.clock.now(), path);
    try {
      const answer = await this.call("get", { path, session: name }, limit);
      if (answer.type !== "file") throw new Error(`unexpected response to get: ${answer.type}`);
      const file = { ...answer, contents: Buffer.from(answer.contents, "base64") };
      session.keep(this.clock.now(), request, file);
      return contentsOf(file);
    } catch (error) {
      session.keep(this.clock.now(), request, undefined);
      throw error;
    }
  }

  /**
   * Lists the metadata of the files and directories in a directory.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, `notFound` or `permission`. It is safe
   *   to retry.
   * @example
   * for (const { path } of await cell.list("/config")) console.log(path);
   */
  async list(path: string, options?: CallOptions): Promise<readonly Stat[]> {
    checkText("path", path);
    const answer = await withLimit(options, (limit) => this.call("list", { path }, limit));
    return answer.type === "listing" ? answer.children : [];
  }

  /**
   * Reports who holds a file's lock, and how many clients wait for it.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, `notFound` or `permission`. It is safe
   *   to retry.
   * @example
   * const { holders, waiting } = await cell.lockStatus("/locks/backup");
   */
  async lockStatus(path: string, options?: CallOptions): Promise<FileLockStatus> {
    checkText("path", path);
    return (await withLimit(options, (limit) => this.call("lock", { path }, limit))) as FileLockStatus;
  }

  /**
   * Checks whether the lock that a sequencer names is still held. A server calls this to reject the requests of an
   * earlier holder (Burrows 2006, §2.4).
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`. It is safe to retry.
   * @example
   * const isValid = await cell.check("exclusive@17/locks/backup");
   */
  async check(sequencer: string, options?: CallOptions): Promise<boolean> {
    checkText("sequencer", sequencer);
    const answer = await withLimit(options, (limit) => this.call("check", { sequencer }, limit));
    return answer.type === "checked" && answer.isValid;
  }

  /**
   * Opens a file or directory, and creates it if the `create` option says so.
   * @throws ChubbyError `unreachable` if no master answers within `timeoutMs`, or `expired` if the session has ended.
   *   If its `outcome` is `unknown`, the file may have been created.
   * @throws ChubbyError `notFound`, `exists` or `permission`. Nothing was changed then.
   * @example
   * const file = await cell.open("/config/jobs", { create: "may" });
   * await file.write("4");
   */
  async open(path: string, options: OpenFileOptions = {}): Promise<OpenFile> {
    checkOpen(path, options, OPEN_OPTIONS);
    return withLimit(options, (limit) => this.openWithin(path, options, limit), OPEN_OPTIONS);
  }

  /** Opens a file, and closes it again if the caller has given up, because nobody else could. */
  private async openWithin(path: string, options: OpenFileOptions, limit: Limit | undefined): Promise<OpenFile> {
    const handle = this.newHandle();
    const isOver = (): boolean => limit?.signal.aborted === true;
    try {
      const file = await this.openHandle(handle, path, options, limit);
      const close = (): void => void file.closeNow().catch(() => {});
      if (isOver()) close();
      else limit?.signal.addEventListener("abort", close, { once: true });
      return file;
    } catch (error) {
      // The cell may have opened the file, although its answer did not arrive.
      const mayBeOpen = isOver() && error instanceof ChubbyError && error.outcome === "unknown";
      if (mayBeOpen) void this.call("close", { session: this.live?.name, handle }).catch(() => {});
      throw error;
    }
  }

  /** @internal */
  newHandle(): number {
    return ++this.handles;
  }

  /**
   * Opens a file under a given handle number. After an `unreachable` error, the call may be repeated with the same
   * handle.
   * @param request - Sends the request in place of a plain `open`, and asks for the lock with it.
   * @internal
   */
  async openHandle(
    handle: number,
    path: string,
    options: OpenFileOptions,
    limit?: Limit,
    request?: LockRequest,
  ): Promise<OpenFile> {
    const session = await this.current(limit);
    const { onEvent, contents, signal: _signal, timeoutMs: _timeoutMs, ...rest } = options;
    const early: [EventName, string][] = [];
    this.earlyEvents.set(handle, early);
    const { epoch } = session.session;
    const body = {
      session: session.name,
      handle,
      path,
      ...rest,
      ...(contents !== undefined && { contents: base64Of(contents) }),
    };
    let answer: JsonAnswer;
    try {
      answer = await (request?.send(session, body, limit) ?? callOpen(this.calls, session, "open", body, limit));
    } finally {
      this.earlyEvents.delete(handle);
    }
    if (answer.type !== "opened" && answer.type !== "requested")
      throw new Error(`unexpected response to open: ${answer.type}`);
    // If the session has expired meanwhile, the handle is invalid already, and nothing would tell its listener.
    if (session.hasExpired) throw refusal("open", "expired", `the session expired while ${path} was opened`);
    const isCreated = answer.type === "opened" && answer.isCreated;
    const file = new OpenFile(this.calls, session, { path, isCreated, instance: answer.instance, handle }, onEvent);
    if (answer.type === "requested") file.requested = answer;
    // The lock may have been broken while its grant was on the way, and a failover may have lost the event about that.
    if (session.session.epoch !== epoch || early.some(([event]) => event === "lockLost")) file.endLock();
    this.files.set(handle, file);
    // Let the caller get the handle first, because its listener may use it.
    for (const event of early) setImmediate(() => this.notifyHandle(handle, ...event));
    return file;
  }

  /**
   * Waits for a lock, across outages, failovers and session expiries. The file is created if necessary. Each call waits
   * for its own turn, so two calls of one client exclude each other as two clients do. A call gives up this client's
   * earlier locks of the path whose `isHeld` is false.
   * @throws ChubbyError `busy` if somebody else still holds the lock after `timeoutMs`, `unreachable` if no master has
   *   answered by then, or a reason such as `permission` if the cell refuses the lock. The file may have been created.
   *   If the failed call has obtained the lock, the client releases it.
   * @example
   * const lock = await cell.lock("/locks/backup", { lockDelayMs: 10_000 });
   */
  async lock(path: string, options: AcquireOptions & OpenFileOptions = {}): Promise<HeldLock> {
    checkOpen(path, options, LOCK_OPTIONS);
    const { mode: _, create = "may", ...rest } = options;
    const open = { create, ...rest };
    const mode = modeOf(options);
    return withLimit(options, (limit) => this.lockWithin(path, mode, open, limit), LOCK_OPTIONS, path);
  }

  private async lockWithin(path: string, mode: LockMode, open: OpenFileOptions, limit?: Limit): Promise<HeldLock> {
    this.abandonLocks(path);
    for (let file: OpenFile | undefined; ;) {
      try {
        // Each call has its own handle, because the cell queues handles, and gives each holder a new sequencer.
        file ??= await this.openForLock(path, mode, open, limit);
        return this.granted({ file, lock: await file.acquireWithin(mode, limit), lockDelayMs: open.lockDelayMs ?? 0 });
      } catch (error) {
        if (hasReason(error, "lockLost") && limit?.signal.aborted !== true) continue;
        void file?.closeNow().catch(() => {});
        file = undefined;
        limit?.signal.throwIfAborted();
        if (this.isClosed) throw closed();
        if (!hasReason(error, "expired", "invalidHandle")) throw error;
      }
    }
  }

  /**
   * Writes a file, such as the current leader's address, but only while `lock` is held. So a delayed write cannot
   * overwrite what the lock's next holder has written. Resolves to whether the lock is certainly still held. If it is
   * not, the write may or may not have happened.
   * @throws ChubbyError if the write fails although the lock is held, or if no master answers. After `unreachable`, the
   *   file may have been written, or may still be while the lock is held.
   * @example
   * await cell.open("/services/primary", { create: "may" }); // the file must exist
   * await cell.writeAsHolder(lock, "/services/primary", "10.0.0.5:80");
   */
  async writeAsHolder(
    lock: HeldLock,
    path: string,
    contents: Uint8Array | string,
    options?: CallOptions,
  ): Promise<boolean> {
    checkText("the lock's sequencer", (lock as Partial<HeldLock> | undefined)?.sequencer);
    checkText("path", path);
    base64Of(contents);
    return withLimit(options, (limit) => this.writeWithin(lock, path, contents, limit));
  }

  private async writeWithin(
    lock: HeldLock,
    path: string,
    contents: Uint8Array | string,
    limit?: Limit,
  ): Promise<boolean> {
    const options = limit && { signal: limit.signal, timeoutMs: limit.timeoutMs };
    let file: OpenFile | undefined;
    try {
      file = await this.open(path, options);
      await file.setSequencer(lock.sequencer, options);
      if (limit !== undefined) limit.writes++;
      await file.write(contents, options);
      return lock.isHeld;
    } catch (error) {
      // The write has failed. Ask the cell whether the lock is still held, because the event that reports its loss may
      // not have arrived yet.
      if (lock.isHeld && (await this.check(lock.sequencer, options))) throw error;
      return false;
    } finally {
      // Ignore errors: a handle that cannot be closed now is closed when the session ends.
      void file?.closeNow().catch(() => {});
    }
  }

  /**
   * Ends the session: its locks are free at once, and waiting calls fail with `closed`. It waits for the changes of
   * files that are in progress, and then for the master's confirmation, for at most `timeoutMs` in all. An outage does
   * not make it reject: the client tries for up to 3 s in the background, and the locks are released when the session
   * expires at the latest.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await cell.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, this.timeoutMs);
    await (this.closing ??= this.end(timeoutMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async end(timeoutMs: number): Promise<void> {
    const { running } = this.calls;
    const endMs = performance.now() + timeoutMs;
    if (running.size > 0 && timeoutMs > 0) await atMost(timeoutMs, Promise.allSettled(running));
    // If the cell is silent, the client goes on trying for a moment, so that its locks are free sooner.
    await atMost(Math.max(0, endMs - performance.now()), this.endSession());
  }

  private async endSession(): Promise<void> {
    this.isClosed = true;
    for (const file of this.files.values()) file.endLock();
    await this.live?.close();
    this.master.close();
  }

  /**
   * Sends a call, and retries until a master answers it. The caller may safely repeat it as well.
   * @internal
   */
  async call(name: string, body: object, limit?: Limit, retrying?: Retrying): Promise<JsonAnswer> {
    // Wait up to a whole lease for the answer. Before a change, the master may have to wait until an unreachable
    // client's lease has expired.
    const waitMs = this.settings.leaseMs + ANSWER_MS;
    let attempts = 0;
    const request = () => {
      if (this.isClosed) throw closed(attempts === 0 || isRead(name) ? "never" : "unknown");
      return {
        body: attempts++ === 0 ? body : (retrying?.repetition() ?? body),
        waitMs,
        onUnknown: retrying?.onUnknown,
      };
    };
    try {
      return await this.master.call(name, this.timeoutMs, request, limit);
    } catch (error) {
      if (error instanceof ChubbyError && error.reason === "expired") this.onExpired(body, error);
      throw error;
    }
  }

  /**
   * Handles the master's answer that a call's session has expired.
   * @throws ChubbyError `closed` if {@link close} has ended the session.
   */
  private onExpired(body: object, { outcome }: ChubbyError): void {
    if (this.isClosed) throw closed(outcome);
    if ("session" in body && body.session === this.live?.name) this.live?.expire();
  }

  /** Returns the current session, and begins a new one if there is none or it has expired. */
  private async current(limit: Limit | undefined): Promise<LiveSession> {
    if (this.isClosed) throw closed();
    const { live } = this;
    if (live?.hasExpired === false) return live;
    this.live = undefined;
    // End the expired session's locks now, rather than waiting for its timer, which may fire late.
    live?.expire();
    // The waiting calls share a series of short attempts, so that each call can give up at its own timeout.
    const endMs = performance.now() + requestMs(this.timeoutMs, limit);
    for (;;) {
      limit?.signal.throwIfAborted();
      try {
        return await (this.beginning ??= this.begin().finally(() => (this.beginning = undefined)));
      } catch (error) {
        if (!hasReason(error, "unreachable") || performance.now() >= endMs) throw error;
        if (limit !== undefined) limit.failure = (error as ChubbyError).summary;
      }
    }
  }

  private async begin(): Promise<LiveSession> {
    const listener: SessionListener = {
      onSession: (event) => {
        if (event === "jeopardy") for (const file of this.files.values()) file.suspendLock();
        else if (event === "safe") for (const file of this.files.values()) file.resumeLock();
        else if (event === "expired") this.invalidateFiles();
        else for (const [handle, file] of this.files) if (file.isWatched) void this.checkFile(handle, file);
        notify(this.calls.logger, "the onEvent listener", () => this.onEvent?.(event));
      },
      onHandle: ({ handle, event, path }) => this.notifyHandle(handle, event, path),
      checkLocks: (isValid) => Promise.all(Array.from(this.files.values(), (file) => file.checkLock(isValid))),
    };
    const live = await LiveSession.begin(this.master, this.settings, this.clock, listener);
    if (this.isClosed) {
      await live.close();
      throw closed();
    }
    this.live = live;
    return live;
  }

  /** Opens a new handle and asks for its lock. If this fails, it leaves neither of them behind. */
  private async openForLock(path: string, mode: LockMode, open: OpenFileOptions, limit?: Limit): Promise<OpenFile> {
    const request = new LockRequest(this.calls, this.newHandle(), mode);
    const opening = untilAnswered(
      () => this.openHandle(request.handle, path, open, limit, request),
      limit,
      ({ message }) => this.calls.logger.warn(`still waiting for the lock of ${path}: ${message}`),
    );
    let withdrawal: Promise<void> | undefined;
    const withdraw = (): Promise<void> => (withdrawal ??= request.withdraw());
    // A call that gives up waits a moment for the lock to be released, so that its caller does not find it taken.
    const leave = (): void => {
      if (request.session === undefined) return;
      limit!.leaving = opening.then((file) => file.closeNow().catch(() => {}), withdraw);
    };
    limit?.signal.addEventListener("abort", leave);
    try {
      return await opening;
    } catch (error) {
      void withdraw();
      if (!request.wasExecuted(error)) throw error;
    } finally {
      limit?.signal.removeEventListener("abort", leave);
    }
    // An earlier try has opened the handle, but its answer was lost. So start again with a new handle. That try has
    // created the file, so the next one must not insist on creating it.
    return this.openForLock(path, mode, open.create === "must" ? { ...open, create: "may" } : open, limit);
  }

  /** Remembers a lock until it is released, which closes its file. */
  private granted(entry: GrantedLock): HeldLock {
    const { file, lock } = entry;
    this.locks.add(file.path, entry);
    file.releaseLock = () => {
      this.locks.delete(file.path, entry);
      return file.closeNow();
    };
    return lock;
  }

  /**
   * Gives up this client's locks of a path that are lost or in doubt. A leader that sees `isHeld` turn false asks for
   * the lock again. If its session then survived, it would wait for ever behind its own earlier lock.
   */
  private abandonLocks(path: string): void {
    for (const entry of this.locks.get(path)) {
      const { file, lock, lockDelayMs } = entry;
      if (lock.isHeld) continue;
      this.locks.delete(path, entry);
      file.endLock();
      if (file.hasExpired) continue;
      const close = (): void => void file.closeNow().catch(() => {});
      // The holder has not said that its work is over, and the cell applies no lock-delay to a release. So wait here.
      if (lockDelayMs > 0) setTimeout(close, lockDelayMs).unref();
      else close();
    }
  }

  private notifyHandle(handle: number, event: EventName, path: string): void {
    this.earlyEvents.get(handle)?.push([event, path]);
    const file = this.files.get(handle);
    // An invalid handle gets no further events, not even when its session expires.
    if (event === "handleInvalid") this.files.delete(handle);
    file?.notify(event, path);
  }

  /** Tells a handle's listener if its file is gone, because that event may have been lost in a failover. */
  private async checkFile(handle: number, file: OpenFile): Promise<void> {
    // An error means that the session has ended, which the listener hears anyway, or that we may not read the file.
    if (await file.isDeleted().catch(() => false)) this.notifyHandle(handle, "handleInvalid", file.path);
  }

  /** Tells every handle that it has ended with its session (Burrows 2006, §2.5). */
  private invalidateFiles(): void {
    const files = [...this.files.values()];
    this.files.clear();
    for (const file of files) file.notify("handleInvalid", file.path);
  }
}

/** @throws TypeError or RangeError for a wrong argument of `open` or `lock`, or QuorateError `cancelled`. */
function checkOpen(path: string, options: OpenFileOptions, known: Readonly<Record<string, true>>): void {
  checkText("path", path);
  checkCall(options, known);
  checkChoice("create", options.create, ["never", "may", "must"]);
  checkWholeNumber("lockDelayMs", options.lockDelayMs, 0, MAX_DELAY_MS);
  checkChoices("rights", options.rights, RIGHTS);
  checkChoices("interests", options.interests, INTERESTS);
  checkFlag("isDirectory", options.isDirectory);
  checkFlag("isEphemeral", options.isEphemeral);
  if (options.onEvent !== undefined) checkFunction("onEvent", options.onEvent);
  if (options.contents !== undefined) base64Of(options.contents);
  if (options.acl !== undefined) checkAcl(options.acl);
}

function checkChoices(name: string, values: readonly unknown[] = [], choices: readonly string[]): void {
  if (!Array.isArray(values)) throw new TypeError(`${name} must be an array with any of: ${choices.join(", ")}`);
  for (const [at, value] of values.entries()) checkChoice(`${name}[${at}]`, value ?? null, choices);
}

function contentsOf({
  stat,
  contents,
}: {
  readonly stat: Stat | undefined;
  readonly contents: Uint8Array;
}): FileContents | undefined {
  // Copy the contents, so that the caller cannot change the cache.
  return stat && { stat, contents: Buffer.from(contents) };
}
