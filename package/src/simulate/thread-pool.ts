/**
 * Lets hosts use the calls that compute on Node's thread pool, such as `crypto.subtle`, which JWT libraries need. They
 * finish at a moment that the seed does not decide. So virtual time stands still until they have, and their results
 * arrive in the order of the calls.
 */

import crypto from "node:crypto";
import zlib from "node:zlib";

import { type AppProcess, outside } from "./app-process.ts";
import { functionsOf } from "./escapes.ts";
import type { Patches } from "./patches.ts";

type Callback = (...results: unknown[]) => void;

export function patchThreadPool(patches: Patches): void {
  const subtle = Object.getPrototypeOf(crypto.subtle) as object;
  for (const name of functionsOf(subtle)) {
    patches.divert(subtle, name, (process, _, original) => {
      const result = outside(original) as Promise<unknown>;
      process.world.waitFor(result);
      return new Promise((resolve) => void process.after(0, () => resolve(result)));
    });
  }
  for (const owner of [crypto, zlib]) {
    for (const name of functionsOf(owner).filter((each) => `${each}Sync` in owner)) {
      const real = Reflect.get(owner, name) as Callback;
      patches.divert(owner, name, (process, args, original) =>
        typeof args.at(-1) === "function" ? callInOrder(process, real, args) : original(),
      );
    }
  }
}

function callInOrder(process: AppProcess, real: Callback, args: readonly unknown[]): void {
  let finish!: (results: unknown[]) => void;
  const finished = new Promise<unknown[]>((resolve) => (finish = resolve));
  outside(() => real(...args.slice(0, -1), (...results: unknown[]) => finish(results)));
  process.world.waitFor(finished);
  // Going through a promise keeps the caller's async context.
  void new Promise<unknown[]>((resolve) => void process.after(0, () => resolve(finished))).then((results) =>
    (args.at(-1) as Callback)(...results),
  );
}
