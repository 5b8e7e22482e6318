/**
 * An open file or directory. Its changes are sent one after the other, and each is executed once: it keeps its number
 * while it is repeated. So changes wait while the file waits for its lock.
 */

import { pause } from "@quorate/calls";
import { OneAtATime } from "@quorate/kernel";
import { type Acl, type EventName, type LockMode, sequencerText, type Stat } from "@quorate/locks";

import { callHandler, ChubbyError } from "./errors.ts";
import { HeldLock } from "./held-lock.ts";
import type { LiveSession } from "./live-session.ts";
import type { JsonAnswer } from "./master-client.ts";

export interface AcquireOptions {
  /** Default `exclusive`. */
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

/** Between two requests for a lock that was granted to a session in jeopardy. */
const JEOPARDY_MS = 50;

export class OpenFile {
  readonly path: string;
  /** Whether this call of `open` has created it. */
  readonly isCreated: boolean;
  readonly instance: number;
  /**
   * What the release of its lock does.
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
  /** How often a lock was given up, lost or no longer certain. */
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

  /** Whether its session lives. */
  get isOpen(): boolean {
    return !this.isPoisoned && !this.session.hasExpired;
  }

  /** Whether its session is over, and with it the lock. */
  get hasExpired(): boolean {
    return this.session.hasExpired;
  }

  /**
   * The contents and what is known of the file, perhaps from the cache.
   * @example
   * const text = new TextDecoder().decode((await file.read()).contents);
   */
  async read(): Promise<FileContents> {
    const file = await this.calls.read(this.path);
    if (file?.stat.instance === this.instance) return file;
    throw new ChubbyError("invalidHandle", `${this.path} was deleted`);
  }

  /**
   * Replaces the contents. Returns the new content generation.
   * @param generation - That which the file must have: otherwise the call fails with `staleGeneration`.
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
   * @example
   * const { stat } = await file.read();
   * await file.setAcl({ ...stat.acl, write: "admins" }, stat.aclGeneration);
   */
  async setAcl(acl: Acl, generation?: number): Promise<void> {
    await this.change("setAcl", { acl, generation });
  }

  /**
   * @example
   * await file.delete();
   */
  async delete(): Promise<void> {
    await this.change("delete", {});
  }

  /**
   * Waits for the lock. If this file holds it already, the result is the same lock, certain again.
   * @throws ChubbyError if the lock cannot be had, or the abort reason of `signal`.
   * @example
   * const lock = await file.acquire({ signal: AbortSignal.timeout(5000) });
   */
  async acquire({ mode = "exclusive", signal }: AcquireOptions = {}): Promise<HeldLock> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      // Earlier changes may take long.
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
   * Undefined if another client holds the lock.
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
   * @example
   * await file.release();
   */
  async release(): Promise<void> {
    this.endLock();
    await this.changes.run(() => {
      // An earlier call may have acquired it again.
      this.endLock();
      return this.send("release", {}, ++this.sequence);
    });
  }

  /**
   * From now on, changes through this file fail once the sequencer is no longer valid.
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
   * @example
   * await file.close();
   */
  async close(): Promise<void> {
    this.endLock();
    // A later `acquire` could arrive before this request, and would report a lock that ends with it.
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
   * The lock is lost, or no longer certain.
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
    if (answer.type !== "held") throw new Error(`acquire was answered with ${answer.type}`);
    const { generation } = answer;
    const sequencer = sequencerText({ mode, generation, path });
    if (this.lock?.sequencer === sequencer && this.lock.isHeld) return this.lock;
    // The event that the earlier lock is lost may not have arrived yet.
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
      // An earlier call may have got it.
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
      // The cell rejects a change with a lower number than the last one, so the release must arrive before the next change.
      await release;
    }
  }

  /** Repeats the request under its number until the lock is held under a valid lease. */
  private async take(mode: LockMode, isPatient: boolean, sequence: number): Promise<HeldLock> {
    for (;;) {
      const { losses } = this;
      const answer = await this.send("acquire", { mode, isPatient }, sequence);
      // The answer may have been overtaken by the event that the lock is lost.
      if (answer.type === "waiting" || losses !== this.losses) continue;
      if (this.session.isValid) return this.hold(answer, mode);
      // The session is in jeopardy already, so the signal of the lock would not abort before another client gets it.
      await pause(JEOPARDY_MS);
    }
  }

  private change(name: string, body: object): Promise<JsonAnswer> {
    return this.changes.run(() => this.send(name, body, ++this.sequence));
  }

  private async send(name: string, body: object, sequence: number): Promise<JsonAnswer> {
    if (this.isPoisoned)
      throw new ChubbyError("invalidHandle", `${this.path} was closed or poisoned`);
    const { handle, session } = this;
    return this.calls.call(name, { session: session.name, handle, sequence, ...body });
  }
}
