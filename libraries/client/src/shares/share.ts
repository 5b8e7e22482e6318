/** `q.share`: runs a function for each item that division.ts gives this instance, under the item's lock. */

import { Limit, LONGEST_TIMER_MS, pause } from "@quorate/calls";
import { checkOptionNames, checkText, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";

import type { LockRequest } from "../backend.ts";
import { lead } from "../lead.ts";
import { type Holder, HOLDER_OPTIONS, type Lock, type Locking, type LockOptions } from "../lock.ts";
import type { OutageLog } from "../outage-log.ts";
import { settled } from "../settled.ts";
import { divide, type Items, listBytes, MAX_LIST_BYTES } from "./division.ts";

export interface ShareOptions extends Omit<LockOptions, "shared" | "signal" | "timeoutMs"> {
  /** Aborting this signal takes this instance out of the share, and hands its items over. */
  readonly signal?: AbortSignal | undefined;
  /**
   * For how many milliseconds no instance must have come or gone before items move only to even out the shares. If it
   * is longer than one step of your rolling deployments, most items move only once in each. Items without an owner
   * never wait for it. Default 10,000.
   */
  readonly settleMs?: number | undefined;
}

export const SHARE_OPTIONS: OptionNames<ShareOptions> = { ...HOLDER_OPTIONS, settleMs: true, signal: true };

export interface Share {
  readonly items: Items;
  readonly settleMs: number | undefined;
  readonly work: (item: string, lock: Lock) => unknown;
}

const SETTLE_MS = 10_000;
/** The pause before a function starts again. It doubles each time, unless the function has outlasted the longest. */
const RESTART_MS = { least: 250, most: 30_000 };

/**
 * Takes part in a share. Resolves once `locking.wait` has aborted and all functions have ended.
 * @throws TypeError or RangeError for wrong items or a wrong `settleMs`.
 */
export async function share(
  locking: Locking,
  request: LockRequest,
  { items, settleMs = SETTLE_MS, work }: Share,
): Promise<void> {
  checkWholeNumber("settleMs", settleMs, 0, LONGEST_TIMER_MS);
  const { name, ttlSeconds } = request;
  const outageLog = locking.outageLog.of(`the share ${name}`);
  const holders = new Map<string, Holder>();
  const running = new Set<Promise<void>>();
  const start = (item: string, signal: AbortSignal): void => {
    const term = async (lock: Lock, holder: Holder): Promise<void> => {
      holders.set(item, holder);
      try {
        await work(item, lock);
      } finally {
        if (holders.get(item) === holder) holders.delete(item);
      }
    };
    const owning = own(locking, { ...request, name: `${name}/${item}` }, { term, signal, outageLog });
    running.add(owning);
    void owning.then(() => running.delete(owning));
  };
  const isHeld = (item: string): boolean => holders.get(item)?.isHeld() === true;
  const options = { name, items: checkedItems(items), ttlSeconds, settleMs, outageLog, start, isHeld };
  try {
    await divide(locking, { kind: "share", ...options });
  } finally {
    await Promise.all(running);
  }
}

interface Ownership {
  readonly term: (lock: Lock, holder: Holder) => Promise<void>;
  /** Aborts when the item is no longer this instance's. */
  readonly signal: AbortSignal;
  readonly outageLog: OutageLog;
}

/** Keeps an item's function running, for as long as the item is this instance's. It never rejects. */
async function own(locking: Locking, request: LockRequest, { term, signal, outageLog }: Ownership): Promise<void> {
  const { clock, logger } = locking;
  const wait = new Limit({ signal }, { parent: locking.wait.signal, lock: request.name });
  const isOver = (): boolean => wait.signal.aborted;
  for (let pauseMs = 0; !isOver();) {
    const began = clock.now();
    const result = await settled(() => lead({ ...locking, wait, stop: wait.signal }, request, term, outageLog));
    if (isOver()) break;
    pauseMs = clock.now() - began > RESTART_MS.most ? 0 : pauseMs;
    pauseMs = Math.min(Math.max(2 * pauseMs, RESTART_MS.least), RESTART_MS.most);
    const [facts, next] = [{ lock: request.name }, `it starts again in ${pauseMs} ms`];
    if (result.type === "ended") logger.warn(facts, `the work on ${request.name} has returned; ${next}`);
    else logger.error({ err: result.error, ...facts }, `the work on ${request.name} has thrown an error; ${next}`);
    await pause(pauseMs, { signal: wait.signal }, clock.timers);
  }
  wait.end();
}

/** Returns a copy of the items, so that a later change of the caller's array has no effect. */
function checkedItems(items: Items): Items {
  if (!Array.isArray(items)) {
    if (typeof items !== "object" || !("prefix" in items)) {
      throw new TypeError(`items is ${shownValue(items)}, but must be an array of strings, or { prefix }`);
    }
    checkOptionNames(items, { prefix: true }, "items");
    checkText("prefix", items.prefix);
    return { prefix: items.prefix };
  }
  const list: readonly string[] = [...new Set(items)];
  for (const item of list) checkText("an item", item);
  if (listBytes(list) <= MAX_LIST_BYTES) return list;
  throw new RangeError(`the items have more than ${MAX_LIST_BYTES} bytes: store them as keys, and pass their prefix`);
}
