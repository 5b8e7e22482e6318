/**
 * The client of a cell. It keeps a session, finds the master again after a fail-over, and reads from a cache that the
 * master keeps consistent. Calls wait while no master answers, up to the grace period.
 */

import {
  type Acl,
  type EventName,
  type HandleEvent,
  type Interest,
  type Right,
  SESSION_DEFAULTS,
  type SessionSettings,
  type Stat,
} from "@quorate/locks";

import { WakingClock } from "./clock.ts";
import { callHandler, ChubbyError, closed, hasReason, isRead } from "./errors.ts";
import type { HeldLock } from "./held-lock.ts";
import { ANSWER_MS, LiveSession, type SessionEvent } from "./live-session.ts";
import { type JsonAnswer, MasterClient, type MasterOptions } from "./master-client.ts";
import { type AcquireOptions, type FileContents, OpenFile } from "./open-file.ts";

export interface ChubbyOptions extends MasterOptions {
  readonly onEvent?: (event: SessionEvent) => void;
  /** How long calls wait for a master. Default: the grace period of sessions, 45 s. */
  readonly patienceMs?: number;
  /** The cell's session settings. Pass them only if the nodes do not use the defaults. */
  readonly settings?: SessionSettings;
}

export interface OpenOptions {
  /** The rights to open the file with. Default: `read` and `write`, which includes locking. */
  readonly rights?: readonly Right[];
  readonly interests?: readonly Interest[];
  readonly onEvent?: (event: EventName, path: string) => void;
  /**
   * The lock-delay: if this client is lost while it holds the lock, nobody can take the lock for this long. At most a
   * minute. Default 0.
   */
  readonly lockDelayMs?: number;
  /** Whether a missing file is created (`may`), or the file has to be new (`must`). Default `never`. */
  readonly create?: "never" | "may" | "must";
  readonly isDirectory?: boolean;
  /** The file is deleted once no client has it open. */
  readonly isEphemeral?: boolean;
  /** The initial contents, if the file is created. */
  readonly contents?: Uint8Array | string;
  /** The ACL, if the file is created. Default: the ACL of its directory. */
  readonly acl?: Acl;
}

/** A file that `Chubby.lock` has opened for the sole purpose of locking it. */
interface LockFile {
  readonly opening: Promise<OpenFile>;
  /** Number of `lock` calls that wait for the lock or have got it. */
  calls: number;
}

export type LockStatus = Extract<JsonAnswer, { readonly type: "lock" }>;

/** A session with a cell, for its locks and its cached files. */
export class Chubby {
  private readonly master: MasterClient;
  private readonly settings: SessionSettings;
  private readonly patienceMs: number;
  private readonly onEvent: ((event: SessionEvent) => void) | undefined;
  private readonly clock = new WakingClock();
  private session: Promise<LiveSession> | undefined;
  private live: LiveSession | undefined;
  /** Open files of the session, by handle. */
  private readonly files = new Map<number, OpenFile>();
  /** Files that {@link lock} has opened, by path. */
  private readonly locks = new Map<string, LockFile>();
  private handles = 0;
  private isClosed = false;
  private closing: Promise<void> | undefined;

  /**
   * Creates a client, which connects on its first call.
   * @example
   * const cell = new Chubby({ endpoints: ["10.0.0.1:7500", "10.0.0.2:7500", "10.0.0.3:7500"] });
   */
  constructor({ onEvent, settings = SESSION_DEFAULTS, patienceMs, ...master }: ChubbyOptions) {
    this.master = new MasterClient(master);
    this.settings = settings;
    this.patienceMs = patienceMs ?? settings.graceMs;
    this.onEvent = onEvent;
  }

  /**
   * Begins a session. You need not call this, because every other call begins one if necessary.
   * @param patienceMs - How long to wait for a master. Default: as long as other calls.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`. It is safe to retry.
   * @example
   * await cell.connect(5000);
   */
  async connect(patienceMs: number = this.patienceMs): Promise<void> {
    await this.current(patienceMs);
  }

  /** Whether the session is valid now: its locks are held, and its ephemeral files exist. */
  get isCertain(): boolean {
    return this.live?.isValid === true;
  }

  /**
   * Reads a file's contents and metadata, or `undefined` if it does not exist. The result may come from the cache, which the
   * master keeps consistent (Burrows 2006, §2.7).
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `permission` if the ACL forbids reading, or
   *   `expired` if the session has just ended. It is safe to retry.
   * @example
   * const limits = await cell.read("/config/limits");
   */
  async read(path: string): Promise<FileContents | undefined> {
    const { session, name } = await this.current();
    const cached = session.cached(this.clock.now(), path);
    if (cached !== undefined) return contentsOf(cached);
    const request = session.request(this.clock.now(), path);
    try {
      const answer = await this.call("get", { path, session: name });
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
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `notFound` or `permission`. It is safe to
   *   retry.
   * @example
   * for (const { path } of await cell.list("/config")) console.log(path);
   */
  async list(path: string): Promise<readonly Stat[]> {
    const answer = await this.call("list", { path });
    return answer.type === "listing" ? answer.children : [];
  }

  /**
   * Reports who holds a file's lock, and how many clients wait for it.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `notFound` or `permission`. It is safe to
   *   retry.
   * @example
   * const { holders, waiting } = await cell.lockStatus("/locks/backup");
   */
  async lockStatus(path: string): Promise<LockStatus> {
    return (await this.call("lock", { path })) as LockStatus;
  }

  /**
   * Checks whether the lock that a sequencer names is still held. A server calls this to reject the requests of an earlier
   * holder (Burrows 2006, §2.4).
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`. It is safe to retry.
   * @example
   * const isValid = await cell.check("exclusive@17/locks/backup");
   */
  async check(sequencer: string): Promise<boolean> {
    const answer = await this.call("check", { sequencer });
    return answer.type === "checked" && answer.isValid;
  }

  /**
   * Opens a file or directory, and creates it if the `create` option says so.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `expired` if the session has ended. If its
   *   `outcome` is `unknown`, the file may have been created.
   * @throws ChubbyError `notFound`, `exists` or `permission`. Nothing was changed then.
   * @example
   * const file = await cell.open("/config/jobs", { create: "may" });
   * await file.write("4");
   */
  open(path: string, options: OpenOptions = {}): Promise<OpenFile> {
    return this.openHandle(this.newHandle(), path, options);
  }

  /** @internal */
  newHandle(): number {
    return ++this.handles;
  }

  /**
   * Opens a file under a given handle number. After an `unreachable` error, the call may be repeated with the same
   * handle.
   * @internal
   */
  async openHandle(handle: number, path: string, options: OpenOptions): Promise<OpenFile> {
    const session = await this.current();
    const { onEvent, contents, ...rest } = options;
    const answer = await this.callOpen(session, {
      ...rest,
      session: session.name,
      handle,
      path,
      ...(contents !== undefined && { contents: Buffer.from(contents).toString("base64") }),
    });
    if (answer.type !== "opened") throw new Error(`unexpected response to open: ${answer.type}`);
    const { isCreated, instance } = answer;
    const file = new OpenFile(this, session, { path, isCreated, instance, handle }, onEvent);
    this.files.set(handle, file);
    return file;
  }

  /**
   * Sends `open` until it is answered. Each retry carries a higher `retries` number, which makes the cell refuse
   * delayed duplicates of earlier tries.
   */
  private async callOpen(session: LiveSession, body: object): Promise<JsonAnswer> {
    const repetition = (): object => ({ ...body, retries: ++session.retries });
    for (;;) {
      const { retries } = session;
      try {
        return await this.call("open", retries === 0 ? body : { ...body, retries }, repetition);
      } catch (error) {
        // The caller may repeat this `open`. Increase the session's retry counter now, so that the repetition makes the
        // cell refuse any delayed copy of this try.
        if (hasReason(error, "unreachable")) session.retries++;
        // `staleRequest` means that another `open` with a higher retry number has overtaken this one. Send this one
        // again with the current number.
        if (!hasReason(error, "staleRequest")) throw error;
      }
    }
  }

  /**
   * Waits for a lock, across session expiries and master failovers. The file is created if necessary. The lock belongs
   * to this client, not to the call: further calls for the same path return the same lock, and releasing it releases it
   * for all of them.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, a ChubbyError such as `permission` if the cell
   *   refuses the lock, or the abort reason of `signal`. The file may have been created. If the failed call has obtained the
   *   lock, the client releases it.
   * @example
   * const lock = await cell.lock("/locks/backup", { lockDelayMs: 10_000 });
   */
  async lock(path: string, options: AcquireOptions & OpenOptions = {}): Promise<HeldLock> {
    const { mode, signal, ...open } = options;
    for (;;) {
      const used = this.fileFor(path, open);
      try {
        const file = await used.opening;
        return await file.acquire({ ...(mode && { mode }), ...(signal && { signal }) });
      } catch (error) {
        if (--used.calls === 0) void this.closeLock(path, used).catch(() => {});
        signal?.throwIfAborted();
        if (this.isClosed) throw closed();
        if (!hasReason(error, "expired", "invalidHandle", "lockLost")) throw error;
        if (!hasReason(error, "lockLost")) this.forget(path, used);
      }
    }
  }

  /**
   * Writes a file, such as the current leader's address, but only while `lock` is held. So a delayed write cannot
   * overwrite what the lock's next holder has written. Resolves to whether the lock is still held. If it is not, the
   * write may or may not have happened before the lock was lost.
   * @throws ChubbyError if the write fails although the lock is held, or if no master answers. After `unreachable`, the file
   *   may have been written, or may still be while the lock is held.
   * @example
   * await cell.open("/services/primary", { create: "may" }); // the file must exist
   * await cell.writeAsHolder(lock, "/services/primary", "10.0.0.5:80");
   */
  async writeAsHolder(lock: HeldLock, path: string, contents: Uint8Array | string): Promise<boolean> {
    let file: OpenFile | undefined;
    try {
      file = await this.open(path);
      await file.setSequencer(lock.sequencer);
      await file.write(contents);
      return lock.isHeld;
    } catch (error) {
      // The write has failed. Ask the cell whether the lock is still held, because the event that reports its loss may
      // not have arrived yet.
      if (lock.isHeld && (await this.check(lock.sequencer))) throw error;
      return false;
    } finally {
      // Ignore errors: a handle that cannot be closed now is closed when the session ends.
      void file?.close().catch(() => {});
    }
  }

  /**
   * Ends the session: its locks are free at once, and waiting calls fail with `closed`. It never rejects: if no master answers,
   * the locks are released when the session expires.
   * @example
   * await cell.close();
   */
  close(): Promise<void> {
    this.closing ??= this.end();
    return this.closing;
  }

  private async end(): Promise<void> {
    this.isClosed = true;
    this.endLocks();
    await this.live?.close();
    this.master.close();
  }

  /**
   * Sends a call, and retries until a master answers it. The caller may safely repeat it as well.
   * @param repetition - Returns the body of each further attempt.
   * @internal
   */
  async call(name: string, body: object, repetition = (): object => body): Promise<JsonAnswer> {
    // Wait up to a whole lease for the answer. Before a change, the master may have to wait until an unreachable
    // client's lease has expired.
    const waitMs = this.settings.leaseMs + ANSWER_MS;
    let attempts = 0;
    try {
      return await this.master.call(name, this.patienceMs, () => {
        if (this.isClosed) throw closed(attempts === 0 || isRead(name) ? "never" : "unknown");
        return { body: attempts++ === 0 ? body : repetition(), waitMs };
      });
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
  private current(patienceMs: number = this.patienceMs): Promise<LiveSession> {
    if (this.isClosed) return Promise.reject(closed());
    const { live } = this;
    if (live?.hasExpired === true) {
      this.live = undefined;
      this.session = undefined;
      // End the expired session's locks now, rather than waiting for its timer, which may fire late.
      live.expire();
    }
    this.session ??= this.begin(patienceMs).catch((error: unknown) => {
      this.session = undefined;
      throw error;
    });
    return this.session;
  }

  private async begin(patienceMs: number): Promise<LiveSession> {
    this.files.clear();
    this.locks.clear();
    const live = await LiveSession.begin(this.master, this.settings, this.clock, patienceMs, {
      onSession: (event) => {
        if (event === "failover") this.checkLocks();
        else if (event !== "safe") this.endLocks();
        callHandler(() => this.onEvent?.(event));
      },
      onHandle: ({ handle, event, path }: HandleEvent) => {
        this.files.get(handle)?.notify(event, path);
      },
    });
    if (this.isClosed) {
      await live.close();
      throw closed();
    }
    this.live = live;
    return live;
  }

  /** @internal */
  onClosed(handle: number): void {
    this.files.delete(handle);
  }

  private fileFor(path: string, options: OpenOptions): LockFile {
    const used = this.locks.get(path) ?? { opening: this.open(path, { create: "may", ...options }), calls: 0 };
    used.calls++;
    if (this.locks.get(path) === used) return used;
    this.locks.set(path, used);
    used.opening.then(
      (file) => (file.releaseLock = () => this.closeLock(path, used)),
      // Forget a failed open, so that the next call tries again.
      () => this.forget(path, used),
    );
    return used;
  }

  /**
   * Releases a lock by closing its file. If another `lock` call is still waiting for the same lock, it opens the file
   * again.
   */
  private async closeLock(path: string, used: LockFile): Promise<void> {
    this.forget(path, used);
    const file = await used.opening;
    for (;;) {
      try {
        return await file.close();
      } catch (error) {
        // No master is reachable, so keep trying to close the file. If the client gave up and the session survived the
        // outage, the lock would stay held.
        if (!hasReason(error, "unreachable")) throw error;
        if (file.hasExpired) return;
      }
    }
  }

  /** Forgets a lock file, unless another call has opened the path again in the meantime. */
  private forget(path: string, used: LockFile): void {
    if (this.locks.get(path) === used) this.locks.delete(path);
  }

  /**
   * Asks the new master after a failover whether each held lock is still valid. An administrator may have broken one,
   * and the old master may have failed before reporting that.
   */
  private checkLocks(): void {
    for (const file of this.files.values()) void file.checkLock().catch(() => {});
  }

  private endLocks(): void {
    for (const file of this.files.values()) file.endLock();
  }
}

function contentsOf({
  stat,
  contents,
}: {
  readonly stat: Stat | undefined;
  readonly contents: Uint8Array;
}): FileContents | undefined {
  return stat && { stat, contents };
}
