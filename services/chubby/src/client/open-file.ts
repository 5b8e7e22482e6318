/**
 * A client's handle on an open file or directory. Changes through one handle are numbered and sent one at a time. A
 * retry keeps its number, so each change is executed only once. Acquiring the lock counts as a change, so later changes
 * wait until the lock is granted.
 */

import { pause } from "@quorate/calls";
import { OneAtATime } from "@quorate/kernel";
import { type Acl, type EventName, type LockMode, sequencerText, type Stat } from "@quorate/locks";

import { callHandler, ChubbyError } from "./errors.ts";
import { HeldLock } from "./held-lock.ts";
import type { LiveSession } from "./live-session.ts";
import type { JsonAnswer } from "./master-client.ts";

export interface AcquireOptions {
  /** The mode in which to take the lock. Default `exclusive`. */
  readonly mode?: LockMode;
  /** Stops waiting for the lock. */
  readonly signal?: AbortSignal;
}

export type FileListener = (event: EventName, path: string) => void;

export interface FileContents {
  readonly contents: Uint8Array;
  readonly stat: Stat;
}

/** The part of the client that files use. */
export interface FileCalls {
  read(path: string): Promise<FileContents | undefined>;
  call(name: string, body: object): Promise<JsonAnswer>;
  onClosed(handle: number): void;
}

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
  releaseLock: () => Promise<void> = () => this.release();
  private readonly calls: FileCalls;
  private readonly session: LiveSession;
  private readonly handle: number;
  private readonly listener: FileListener | undefined;
  private sequence = 0;
  private readonly changes = new OneAtATime();
  private lock: HeldLock | undefined;
  /**
   * Counts how often the lock was released, lost or became uncertain. If the count changes during an `acquire` call,
   * `take` knows that the answer may be outdated.
   */
  private losses = 0;
  private isPoisoned = false;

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

  /** Whether the handle can still be used: it is not closed or poisoned, and its session has not expired. */
  get isOpen(): boolean {
    return !this.isPoisoned && !this.session.hasExpired;
  }

  /** Whether the handle's session has expired, which also ends its lock. */
  get hasExpired(): boolean {
    return this.session.hasExpired;
  }

  /**
   * Reads the file's contents and metadata, perhaps from the cache.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `invalidHandle` if the file was deleted.
   * @example
   * const text = new TextDecoder().decode((await file.read()).contents);
   */
  async read(): Promise<FileContents> {
    const file = await this.calls.read(this.path);
    if (file?.stat.instance === this.instance) return file;
    throw new ChubbyError("invalidHandle", `${this.path} was deleted`);
  }

  /**
   * Replaces the contents. Returns the new content generation, a number that increases with each write.
   * @param generation - Makes the write a compare-and-swap: it happens only if the file has this content generation.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `expired` if the session has ended. If its
   *   `outcome` is `unknown`, the file may have been written, or may still be written later.
   * @throws ChubbyError `staleGeneration`, `staleSequencer`, `permission`, or `invalidHandle` if the file was closed or
   *   deleted. Nothing was changed then.
   * @example
   * const generation = await file.write("4");
   * await file.write("5", generation);
   */
  async write(contents: Uint8Array | string, generation?: number): Promise<number> {
    const base64 = Buffer.from(contents).toString("base64");
    const answer = await this.change("set", { contents: base64, generation });
    return answer.type === "written" ? answer.generation : 0;
  }

  /**
   * Replaces the names of the file's access control lists.
   * @param generation - If given, the change happens only if the file has this ACL generation.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `expired` if the session has ended. If its
   *   `outcome` is `unknown`, the change may have happened, or may still.
   * @throws ChubbyError `staleGeneration`, `permission`, or `invalidHandle` if the file was closed or deleted. Nothing was
   *   changed then.
   * @example
   * const { stat } = await file.read();
   * await file.setAcl({ ...stat.acl, write: "admins" }, stat.aclGeneration);
   */
  async setAcl(acl: Acl, generation?: number): Promise<void> {
    await this.change("setAcl", { acl, generation });
  }

  /**
   * Deletes the file, or the directory if it is empty.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `expired` if the session has ended. If its
   *   `outcome` is `unknown`, the file may have been deleted, or may still be deleted later.
   * @throws ChubbyError `notEmpty`, `permission`, or `invalidHandle` if the file was closed or deleted. Nothing was changed
   *   then.
   * @example
   * await file.delete();
   */
  async delete(): Promise<void> {
    await this.change("delete", {});
  }

  /**
   * Waits for the file's lock. If this handle holds it already, the result is the same lock.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `expired` if the session has ended,
   *   `permission`, or `invalidHandle` if the file was closed or deleted. If its `outcome` is `unknown`, the session may hold
   *   the lock: release it, or close the file.
   * @throws the abort reason of `signal`. The client then withdraws the request.
   * @example
   * const lock = await file.acquire({ signal: AbortSignal.timeout(5000) });
   */
  async acquire({ mode = "exclusive", signal }: AcquireOptions = {}): Promise<HeldLock> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      // Reject at once on an abort, even while this call is still queued behind earlier changes.
      const onAbort = (): void => reject(signal?.reason as Error);
      signal?.addEventListener("abort", onAbort, { once: true });
      const lock = this.changes.run(() => {
        signal?.removeEventListener("abort", onAbort);
        return this.wait(mode, signal);
      });
      lock.then(resolve, reject);
    });
  }

  /**
   * Takes the file's lock if it is free. Resolves to `undefined` if another client holds it.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `expired` if the session has ended,
   *   `permission`, or `invalidHandle` if the file was closed or deleted. If its `outcome` is `unknown`, the session may hold
   *   the lock: release it, or close the file.
   * @example
   * const lock = await file.tryAcquire("shared");
   */
  tryAcquire(mode: LockMode = "exclusive"): Promise<HeldLock | undefined> {
    return this.changes.run(async () => {
      try {
        return await this.take(mode, false, ++this.sequence);
      } catch (error) {
        if (error instanceof ChubbyError && error.reason === "busy") return undefined;
        throw error;
      }
    });
  }

  /**
   * Gives up the lock. To stop waiting for it, abort the signal of {@link acquire}.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, `expired` if the session has ended, or
   *   `invalidHandle` if the file was closed or deleted. After `unreachable` the lock may or may not have been released; it
   *   ends with the session at the latest.
   * @example
   * await file.release();
   */
  async release(): Promise<void> {
    this.endLock();
    await this.changes.run(() => {
      // Mark the lock as ended a second time. An `acquire` that was queued before this release may have obtained it
      // meanwhile.
      this.endLock();
      return this.send("release", {}, ++this.sequence);
    });
  }

  /**
   * Ties later changes through this handle to a lock: they fail with `staleSequencer` once that lock is no longer held.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`, or `expired` if the session has ended. If its
   *   `outcome` is `unknown`, the sequencer may have been set.
   * @throws ChubbyError `staleSequencer` if the lock is lost already, or `invalidHandle` if the file was closed or deleted.
   *   Nothing was changed then.
   * @example
   * await file.setSequencer(lock.sequencer);
   */
  async setSequencer(sequencer: string): Promise<void> {
    await this.change("setSequencer", { sequencer });
  }

  /**
   * Makes all further calls fail, and keeps the file open, with its lock.
   * @example
   * lock.signal.addEventListener("abort", () => file.poison());
   */
  poison(): void {
    this.isPoisoned = true;
  }

  /**
   * Closes the handle and releases its lock. An ephemeral file is deleted when its last handle is closed.
   * @throws ChubbyError `unreachable` if no master answers within `patienceMs`. The handle may then still be open: call again,
   *   or let it end with the session. `expired` if the session has ended.
   * @example
   * await file.close();
   */
  async close(): Promise<void> {
    this.endLock();
    // Refuse further calls from now on. Otherwise a later `acquire` could overtake the `close` request and succeed,
    // just before the `close` releases that lock again.
    this.poison();
    const { handle, session } = this;
    await this.calls.call("close", { session: session.name, handle });
    this.calls.onClosed(handle);
  }

  /**
   * Asks the cell whether the lock is still held.
   * @internal
   */
  async checkLock(): Promise<void> {
    const { lock } = this;
    if (lock === undefined) return;
    const answer = await this.calls.call("check", { sequencer: lock.sequencer });
    if (answer.type === "checked" && !answer.isValid && this.lock === lock) this.endLock();
  }

  /**
   * Marks the held lock as lost or no longer certain, which aborts its signal.
   * @internal
   */
  endLock(): void {
    this.losses++;
    this.lock?.end();
    this.lock = undefined;
  }

  /** @internal */
  notify(event: EventName, path: string): void {
    if (event === "lockLost" || event === "handleInvalid") this.endLock();
    callHandler(() => this.listener?.(event, path));
  }

  private hold(answer: JsonAnswer, mode: LockMode): HeldLock {
    const { path, session } = this;
    if (answer.type !== "held") throw new Error(`unexpected response to acquire: ${answer.type}`);
    const { generation } = answer;
    const sequencer = sequencerText({ mode, generation, path });
    if (this.lock?.sequencer === sequencer && this.lock.isHeld) return this.lock;
    // If this handle still has an earlier lock, mark it as ended. That lock was lost, but the event that says so may
    // not have arrived yet.
    this.lock?.end();
    this.lock = new HeldLock(
      sequencer,
      generation,
      () => session.isValid,
      () => this.releaseLock(),
    );
    return this.lock;
  }

  /** Waits for the lock, or until the signal aborts. */
  private async wait(mode: LockMode, signal: AbortSignal | undefined): Promise<HeldLock> {
    signal?.throwIfAborted();
    const sequence = ++this.sequence;
    let release: Promise<unknown> | undefined;
    const giveUp = (): void => {
      // The release below also gives up a lock that an earlier call obtained, so mark that lock as ended.
      this.endLock();
      release = this.send("release", {}, ++this.sequence).catch(() => {});
    };
    signal?.addEventListener("abort", giveUp, { once: true });
    try {
      const lock = await this.take(mode, true, sequence);
      signal?.throwIfAborted();
      return lock;
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener("abort", giveUp);
      // Wait for the release to complete. The server rejects a change whose sequence number is below the last one, so
      // the next change must not overtake it.
      await release;
    }
  }

  /** Repeats the `acquire` request, with the same sequence number, until the lock is held under a valid lease. */
  private async take(mode: LockMode, isPatient: boolean, sequence: number): Promise<HeldLock> {
    for (;;) {
      const { losses } = this;
      const answer = await this.send("acquire", { mode, isPatient }, sequence);
      // Ask again if the lock is not granted yet. Also ask again if a lock was lost during the call, because the answer
      // may then be outdated.
      if (answer.type === "waiting" || losses !== this.losses) continue;
      if (this.session.isValid) return this.hold(answer, mode);
      // The lock was granted, but the session's lease is in doubt ("jeopardy"). The session may expire and the lock
      // pass to another client without this one noticing. So wait and ask again instead of returning the lock.
      await pause(JEOPARDY_MS);
    }
  }

  private change(name: string, body: object): Promise<JsonAnswer> {
    return this.changes.run(() => this.send(name, body, ++this.sequence));
  }

  private async send(name: string, body: object, sequence: number): Promise<JsonAnswer> {
    if (this.isPoisoned) throw new ChubbyError("invalidHandle", `${this.path} was closed or poisoned`);
    const { handle, session } = this;
    return this.calls.call(name, { session: session.name, handle, sequence, ...body });
  }
}
