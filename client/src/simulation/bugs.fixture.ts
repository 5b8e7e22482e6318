/**
 * Bugs that the client once had. `bugs.long.test.ts` puts each one back, and expects a recipe's simulation to find it.
 *
 * This module is also a hook for Node's module loader, which edits the compiled client as it is loaded. The shipped client
 * therefore needs no switches for tests.
 */

import type { InitializeHook, LoadHook } from "node:module";

import type { RECIPES } from "./recipes.fixture.ts";

interface PastBug {
  readonly sentence: string;
  /** The commit that fixed the bug, unless these simulations were the first to find it. */
  readonly fixedIn?: string;
  /** The compiled file, the correct code in it, and the code that had the bug. */
  readonly edit: readonly [file: string, correct: string, faulty: string];
  readonly recipe: keyof typeof RECIPES;
  /** The failure that shows this bug, as opposed to any other. */
  readonly symptom: RegExp;
}

export const BUGS: readonly PastBug[] = [
  {
    sentence: "a data key below a lock's name blocks the lock for good",
    fixedIn: "dd018318",
    edit: ["etcd/lock-queue.js", 'return (lease !== "" &&', "return ("],
    recipe: "lock",
    symptom: /never became true that every host has had its turn/,
  },
  {
    sentence: "a lock that is lost during its work claims that nothing was written",
    fixedIn: "4760e62b",
    edit: ["lock.js", "throw lostMeanwhile(name);", "throw lostLock(name);"],
    recipe: "semaphore",
    symptom: /the work has run, but the call says/,
  },
  {
    sentence: "work begins although the lease ran out while the process was paused",
    fixedIn: "4760e62b",
    edit: ["lock.js", "throw lostLock(name);", ";"],
    recipe: "lead",
    symptom: /work began under/,
  },
  {
    sentence: "lead gives up for good if its lease expires before it joins the queue",
    fixedIn: "de011fd2",
    edit: ["etcd/lock-queue.js", "isExpired ? lostLock(this.name) : error", "error"],
    recipe: "lead",
    symptom: /lease not found/,
  },
  {
    sentence: "a failed read in a transaction ends the process, even if its error is caught",
    fixedIn: "de011fd2",
    edit: ["writes.js", "this.first ??= read;", "this.first ??= read.then((state) => state);"],
    recipe: "every",
    symptom: /no answer|no leader|no node answers|timed out|connection was closed/,
  },
  {
    sentence: "a scheduled run begins although its leader was replaced during a pause",
    edit: ["every.js", "!isStillHeld(leader)", "false"],
    recipe: "every",
    symptom: /work began under/,
  },
  {
    sentence: "a live map changes after it was closed",
    fixedIn: "da84e5b8",
    edit: ["live-map.js", "if (this.signal.aborted)\n", "if (false)\n"],
    recipe: "live",
    symptom: /a closed live map has changed/,
  },
];

let planted: PastBug;

export const initialize: InitializeHook<number> = (index) => {
  planted = BUGS[index]!;
};

export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context);
  const [file, correct, faulty] = planted.edit;
  if (url !== new URL(`../${file}`, import.meta.url).href) return loaded;
  // The cast is safe because Node reads the source of a file as bytes.
  const parts = new TextDecoder().decode(loaded.source as Uint8Array).split(correct);
  if (parts.length !== 2) throw new Error(`${file} must contain "${correct}" once: update the bug`);
  return { ...loaded, source: parts.join(faulty) };
};
