/**
 * Keeps idempotency keys that may have expired too early. The ledger drops a key after a day by the log's time, but one
 * command from a node with a wrong clock can make that time jump forward. So after a jump, dropped keys are kept here
 * until a day has passed without another jump. A long period without commands looks the same, and is treated as a jump
 * too.
 */

import { checksumOf, type Codec, struct, text } from "@quorate/kernel";

import type { TxId } from "../outcome.ts";

/** Finished decisions and their keys are stored for a day. */
export const REMEMBERED_MS = 86_400_000;
/** A gap longer than this between two commands counts as a clock jump. */
export const STEP_MS = 600_000;

export interface RetainedKey {
  readonly key: string;
  readonly tx: TxId;
}

export const retainedKeyCodec: Codec<RetainedKey> = struct<RetainedKey>({ key: text, tx: text });

export class RetainedKeys {
  /**
   * After a clock jump, idempotency keys are kept for one more day. This is the end of that day, by the log's clock, or
   * 0 if it has passed.
   */
  untilMs: number;
  /** The sum of the checksums of all keys, modulo 2^32. */
  checksum = 0;
  /** The retained keys, in the order in which the ledger dropped them. */
  private readonly keys = new Map<string, RetainedKey>();
  /**
   * An iterator whose next item is the oldest of {@link keys}. It is reused, because a new iterator would first have to
   * skip all deleted entries.
   */
  private oldest: Iterator<string, undefined> | undefined;

  constructor(untilMs: number = 0, keys: readonly RetainedKey[] = []) {
    this.untilMs = untilMs;
    for (const each of keys) this.add(each);
  }

  get size(): number {
    return this.keys.size;
  }

  /**
   * Called with the times of two successive commands. A long gap between them counts as a clock jump, after which keys
   * are retained for a day. When that day is over, all retained keys are dropped.
   */
  advance(fromMs: number, toMs: number): void {
    if (toMs - fromMs > STEP_MS) this.untilMs = toMs + REMEMBERED_MS;
    if (this.untilMs === 0 || toMs <= this.untilMs) return;
    this.untilMs = 0;
    this.keys.clear();
    this.checksum = 0;
    this.oldest = undefined;
  }

  /** Retains a key that the ledger has dropped, but only if the clock jumped within the last day. */
  add({ key, tx }: RetainedKey): void {
    if (this.untilMs === 0) return;
    this.delete(key);
    this.keys.set(key, { key, tx });
    this.checksum = (this.checksum + checksumOf(retainedKeyCodec, { key, tx })) >>> 0;
  }

  /** Removes the oldest keys until at most `limit` are left. */
  trim(limit: number): void {
    while (this.keys.size > Math.max(0, limit)) {
      this.oldest ??= this.keys.keys();
      this.delete(this.oldest.next().value!);
    }
  }

  get(key: string): TxId | undefined {
    return this.keys.get(key)?.tx;
  }

  list(): readonly RetainedKey[] {
    return [...this.keys.values()];
  }

  private delete(key: string): void {
    this.checksum = (this.checksum - checksumOf(retainedKeyCodec, this.keys.get(key))) >>> 0;
    this.keys.delete(key);
  }
}
