/**
 * Keeps a validator from signing twice for one height after it has lost its disk.
 *
 * A validator logs each vote before it sends it. On a new disk that log is gone, and the key may have signed anything
 * up to the moment when the old node died. So the new node abstains until it can tell, without trusting anybody, that
 * the chain has moved beyond what the old node knew. A node never accepts a block whose timestamp is more than
 * `maxAheadMs` in its future. A block that is dated more than that after the new disk's first start was therefore
 * unknown to the old node, which cannot have signed anything on top of it.
 */

import { CHAIN_DEFAULTS, type Header } from "@quorate/blockchain";

import type { Store } from "../storage/store.ts";

/** The prefix of the guard's keys in the store. Backups leave them out, because they describe one disk and one key. */
export const GUARD_PREFIX = "g";
/**
 * The key under which a consortium's restored node stores the height of the backup's last block and the restart's name,
 * until it may sign.
 */
export const RESTORED: string = `${GUARD_PREFIX}restored`;
/** The stored value once the key may sign. Until then, the value is the time of the first start. */
const RELEASED = "released";

export class SigningGuard {
  private readonly store: Store;
  private readonly key: string;
  /** When this disk first ran with this key, in Unix milliseconds. It is undefined once the key may sign. */
  private sinceMs: number | undefined;
  /** The height of the latest head at which this key was not among the next block's validators. */
  private outsiderAfter: number | undefined;

  private constructor(store: Store, key: string, sinceMs: number | undefined) {
    this.store = store;
    this.key = key;
    this.sinceMs = sinceMs;
  }

  /** Reads the guard of a validator's key. On a disk that has never run with that key, the guard begins at `nowMs`. */
  static async open(store: Store, address: string, nowMs: number): Promise<SigningGuard> {
    const key = GUARD_PREFIX + address;
    const stored = await store.get(key);
    const value = stored === undefined ? String(nowMs) : Buffer.from(stored).toString();
    if (stored === undefined) await store.write([[key, Buffer.from(value)]]);
    return new SigningGuard(store, key, value === RELEASED ? undefined : Number(value));
  }

  get isAbstaining(): boolean {
    return this.sinceMs !== undefined;
  }

  /**
   * Takes note of a new head, and returns whether the key can safely sign from now on.
   * @param isValidator - Whether the key is among the validators of the block after the head.
   */
  isSafeAfter({ height, timestamp }: Pick<Header, "height" | "timestamp">, isValidator: boolean): boolean {
    const { sinceMs } = this;
    const wasOutsider = this.outsiderAfter === height - 1;
    if (!isValidator) this.outsiderAfter = height;
    if (sinceMs === undefined) return true;
    // A key that was not yet a validator when this disk started has had nothing to sign. It must not wait any longer,
    // because the chain may need its vote for the very first block after it was admitted.
    if (wasOutsider && timestamp >= Math.floor(sinceMs / 1000)) return true;
    return timestamp * 1000 > sinceMs + CHAIN_DEFAULTS.maxAheadMs;
  }

  /** Durably records that the key may sign. */
  async release(): Promise<void> {
    await this.store.write([
      [this.key, Buffer.from(RELEASED)],
      [RESTORED, undefined],
    ]);
    this.sinceMs = undefined;
  }
}
