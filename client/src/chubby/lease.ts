/**
 * A session of Chubby as a lease: its keys are ephemeral files. The lock `jobs` is that of `quorate lock run jobs`,
 * and the number in its sequencer is the fencing token.
 */

import { QuorateError } from "@quorate/calls";
import { type Chubby, hasReason } from "@quorate/chubby/client";

import { checkKey } from "../keys.ts";
import type { Place, Session } from "../service.ts";
import { lostLease, lostLock } from "../validity.ts";
import { EphemeralFile } from "./ephemeral-file.ts";
import { contentsOf, pathOf } from "./files.ts";

/** The directory of `quorate lock`. */
const LOCKS = "/locks";

export class ChubbyLease implements Session {
  private readonly cell: Chubby;
  private readonly ended: AbortController;
  /** By path. */
  private readonly files = new Map<string, EphemeralFile>();

  /**
   * @param cell - A client of its own, since it has one session.
   * @param ended - Aborted when the session is no longer certain.
   */
  constructor(cell: Chubby, ended: AbortController) {
    this.cell = cell;
    this.ended = ended;
    // Otherwise the next master renews the session, and the keys stay without a lease.
    this.signal.addEventListener("abort", () => void cell.close(), { once: true });
  }

  get signal(): AbortSignal {
    return this.ended.signal;
  }

  get isCertain(): boolean {
    return !this.signal.aborted && this.cell.isCertain;
  }

  async put(key: string, value: string | Uint8Array): Promise<number> {
    const path = pathOf(key);
    const contents = contentsOf(value);
    if (!this.isCertain) throw lostLease();
    const file = this.files.get(path) ?? new EphemeralFile(this.cell, path);
    this.files.set(path, file);
    try {
      return await file.write(contents);
    } catch (error) {
      if (this.signal.aborted && error instanceof QuorateError) throw lostLease(error.outcome);
      if (!hasReason(error, "exists")) throw error;
      throw new QuorateError("refused", `${key} exists without this lease: delete it first`);
    }
  }

  async acquire(name: string, value: string, signal: AbortSignal | undefined): Promise<Place> {
    checkKey(name);
    const path = `${LOCKS}/${name}`;
    const stop = signal === undefined ? this.signal : AbortSignal.any([signal, this.signal]);
    try {
      const lock = await this.cell.lock(path, { signal: stop });
      lock.signal.addEventListener("abort", () => this.ended.abort(lostLock(name)), { once: true });
      if (value !== "" && !(await this.cell.writeAsHolder(lock, path, value))) throw lostLock(name);
      return { token: lock.generation, proof: lock.sequencer };
    } catch (error) {
      signal?.throwIfAborted();
      if (!this.isCertain) throw lostLock(name);
      throw error;
    }
  }

  async end(): Promise<void> {
    this.ended.abort(lostLease());
    await this.cell.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }
}
