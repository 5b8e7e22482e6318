/** Makes the clocks and the random numbers of simulated hosts follow the seed. */

import crypto from "node:crypto";
import { performance as nodePerformance } from "node:perf_hooks";

import { Random } from "@quorate/kernel";

import { type AppProcess, currentProcess } from "./app-process.ts";
import { mainGlobal, type Patches } from "./patches.ts";
import type { World } from "./world.ts";

/** A buffer of at least this size that is filled in more than one run is a library's pool of random bytes. */
const POOL_BYTES = 256;
/** The first run in which each large buffer was filled. */
const firstFilled = new WeakMap<object, WeakRef<World>>();
/**
 * The source for such pools, which never starts over. A run uses up what an earlier run has left in a pool. If the same
 * seed then filled it with the same bytes again, the library would issue an id twice.
 */
const poolRandom = new Random(2 ** 40);

export function patchClocks(patches: Patches): void {
  const wallMs = ({ clock }: AppProcess): number => clock.wallMs;
  // A real process is never 0 ms old, and libraries such as lru-cache take that time to mean "not set".
  const uptimeMs = ({ clock, startMs }: AppProcess): number => 1 + clock.monotonicMs - startMs;
  const simulatedNow = (): number | undefined => {
    const process = currentProcess();
    return process && wallMs(process);
  };
  patches.divert(Date, "now", wallMs);
  const dates: ProxyHandler<DateConstructor> = {
    construct(target, args, newTarget) {
      const nowMs = args.length === 0 ? simulatedNow() : undefined;
      return Reflect.construct(target, nowMs === undefined ? args : [nowMs], newTarget) as Date;
    },
    apply: (Target) => new Target(simulatedNow() ?? Target.now()).toString(),
  };
  patches.set(globalThis, "Date", new Proxy(Date, dates));
  // Some libraries recognize a date by `value.constructor === Date`, so both sides must be the proxy.
  patches.set(Date.prototype, "constructor", Date);
  // The published package does not use the global `Date`, so that a test runner's fake timers cannot stop its clock. To
  // follow the virtual time, it calls the function under this symbol instead (see tools/build/host-globals.mjs).
  patches.set(mainGlobal, Symbol.for("quorate.simulatedNow"), simulatedNow);

  for (const each of new Set([globalThis.performance, nodePerformance])) {
    patches.divert(each, "now", uptimeMs);
    patches.divertValue(each, "timeOrigin", ({ startWallMs }) => startWallMs - 1);
  }
  patches.divert(process, "uptime", (host) => uptimeMs(host) / 1000);
  patches.divert(process.hrtime, "bigint", ({ clock }) => BigInt(clock.monotonicMs) * 1_000_000n);
  patches.divert(process, "hrtime", ({ clock }, [since]) => {
    const [seconds, nanoseconds] = (since ?? [0, 0]) as [number, number];
    const ms = clock.monotonicMs - seconds * 1000 - nanoseconds / 1e6;
    return [Math.floor(ms / 1000), (ms % 1000) * 1e6];
  });
}

export function patchRandomness(patches: Patches): void {
  patches.divert(Math, "random", fraction);
  for (const owner of new Set<object>([crypto, crypto.webcrypto, globalThis.crypto]))
    patches.divert(owner, "randomUUID", uuid);
  for (const owner of new Set<object>([crypto.webcrypto, globalThis.crypto]))
    patches.divert(owner, "getRandomValues", (process, _, original) => refill(process, original()));
  patches.divert(crypto, "randomBytes", (process, [size, callback]) =>
    answer(process, refill(process, Buffer.alloc(size as number)), callback),
  );
  patches.divert(crypto, "randomFillSync", (process, [buffer, offset, size], original) => {
    // The original validates the arguments. Like it, we count the offset and the size in elements of the array.
    original();
    const whole = ArrayBuffer.isView(buffer) ? buffer : new Uint8Array(buffer as ArrayBuffer);
    const [start = 0, length] = [offset, size] as (number | undefined)[];
    const end = length === undefined ? undefined : start + length;
    refill(process, "subarray" in whole ? (whole as Uint8Array).subarray(start, end) : whole, buffer);
    return buffer;
  });
  patches.divert(crypto, "randomInt", (process, args) => {
    const bounds = args.filter((each) => typeof each === "number");
    const [min, max] = (bounds.length === 1 ? [0, ...bounds] : bounds) as [number, number];
    if (!(max > min)) throw new RangeError("randomInt needs a maximum above its minimum");
    return answer(process, min + Math.floor(fraction(process) * (max - min)), args.at(-1));
  });
}

/** Returns a number in [0, 1) with 53 random bits. */
function fraction(process: AppProcess): number {
  const random = process.random("host");
  return ((random.next() >>> 11) * 2 ** 32 + random.next()) / 2 ** 53;
}

/** Returns a UUID of version 4. */
function uuid(process: AppProcess): string {
  const random = process.random("uuid");
  return "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replaceAll(/[xy]/g, (digit) =>
    (digit === "x" ? random.below(16) : 8 + random.below(4)).toString(16),
  );
}

/**
 * Overwrites a typed array with bytes from the seed, and returns it. Each size has its own random numbers, so that a
 * library that refills its pool at another moment does not change anybody else's.
 * @param whole - The caller's buffer, if `array` is only a part of it.
 */
function refill(process: AppProcess, array: unknown, whole: unknown = array): unknown {
  const { buffer, byteOffset, byteLength } = array as ArrayBufferView;
  const isPool = byteLength >= POOL_BYTES && hasOutlivedRun(whole as object, process.world);
  const random = isPool ? poolRandom : process.random(`${byteLength} bytes`);
  const bytes = new Uint8Array(buffer, byteOffset, byteLength);
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.next();
  return array;
}

function hasOutlivedRun(buffer: object, world: World): boolean {
  return firstFilled.getOrInsertComputed(buffer, () => new WeakRef(world)).deref() !== world;
}

/** Returns a result, or passes it to the callback if the caller has given one. */
function answer(process: AppProcess, result: unknown, callback: unknown): unknown {
  if (typeof callback !== "function") return result;
  process.after(0, () => void Reflect.apply(callback, undefined, [null, result]));
  return undefined;
}
