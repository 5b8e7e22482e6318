/**
 * Bugs that the client once had, or that its design invites. `bugs.long.test.ts` plants each one, and expects a
 * recipe's simulation to find it.
 *
 * This module is also a hook for Node's module loader, which edits the compiled client as it is loaded. The shipped
 * client therefore needs no switches for tests.
 */

import { readFileSync } from "node:fs";
import type { RegisterHooksOptions } from "node:module";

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
    sentence: "a request that arrives after its call has given up leaves an entry for as long as the client lives",
    edit: ["etcd/locks.js", "!this.keys.isTaken(key)", "false"],
    recipe: "sharing",
    symptom: /never became true that (all locks are free|every host has ended its calls)/,
  },
  {
    sentence: "a call that is cancelled before its answer arrives leaves an entry for as long as the client lives",
    edit: ["lock.js", "(place) => place?.release()", "() => {}"],
    recipe: "sharing",
    symptom: /never became true that (all locks are free|every host has ended its calls)/,
  },
  {
    sentence: "a delayed deletion removes the entry of a later call, which has the same key",
    edit: ["etcd/entry-keys.js", "this.id = randomId();", ""],
    recipe: "sharing",
    symptom: /a call has lost a lock that nobody has broken/,
  },
  {
    sentence: "breaking a lock revokes its lease, and with it the client's other locks",
    edit: [
      "etcd/lock-status.js",
      "const key = binaryOf(kv.key);",
      `const key = binaryOf(kv.key);
      await endpoints.call((await import("@quorate/etcd/wire")).METHODS.leaseRevoke, { id: lease }).catch(() => {});`,
    ],
    recipe: "breaking",
    symptom: /a host has lost a lock that nobody has broken/,
  },
  {
    sentence: "a client gives up its shared lease when one of its locks is broken",
    edit: ["etcd/locks.js", "return !wasBroken;", "if (wasBroken) void lease.session.end(); return !wasBroken;"],
    recipe: "breaking",
    symptom: /a host has lost a lock that nobody has broken/,
  },
  {
    sentence: "two calls join one queue in one transaction, and so get the same token",
    edit: ["etcd/batches.js", "index + 1", "index"],
    recipe: "semaphore",
    symptom: /a token was given out twice/,
  },
  {
    sentence: "a semaphore admits one holder too many",
    edit: ["../../../protocols/kernel/dist/lock-queue.js", "< entry.permits", "<= entry.permits"],
    recipe: "semaphore",
    symptom: /has a new holder|another holder began/,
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
    edit: ["queue.js", "!this.lease.isCertain", "false"],
    recipe: "lead",
    symptom: /work began under/,
  },
  {
    sentence: "lead gives up for good if its lease expires before it joins the queue",
    fixedIn: "de011fd2",
    edit: ["etcd/locks.js", "!isLeaseGone(error)", "true"],
    recipe: "lead",
    symptom: /lease not found/,
  },
  {
    sentence: "a failed read in a transaction ends the process, even if its error is caught",
    fixedIn: "de011fd2",
    edit: ["writes.js", "this.first ??= read;", "this.first ??= read.then((state) => state);"],
    recipe: "live",
    symptom: /no answer|no leader|no node answers|timed out|connection was closed/,
  },
  {
    sentence: "a scheduled run begins although its leader was replaced during a pause",
    edit: ["jobs/job.js", "!holder.isHeld()", "false"],
    recipe: "every",
    symptom: /work began under/,
  },
  {
    sentence: "close cuts a run off although it was given time",
    edit: ["quorate.js", "drainMs === 0", "true"],
    recipe: "deploying",
    symptom: /close has cut off work/,
  },
  {
    sentence: "a run that close has cut off is recorded as a success",
    edit: ["jobs/run.js", '"interrupted" : "succeeded"', '"succeeded" : "succeeded"'],
    recipe: "deploying",
    symptom: /is reported as succeeded/,
  },
  {
    sentence: "a write under two locks is fenced by only one",
    edit: ["writes.js", "places: guard?.places }", "places: guard?.places.slice(0, 1) }"],
    recipe: "transferring",
    symptom: /money was made or lost/,
  },
  {
    sentence: "several locks are taken in the order of their names in the call",
    edit: ["lock.js", "name.toWellFormed()))].toSorted()", "name.toWellFormed()))]"],
    recipe: "transferring",
    symptom: /never became true that every host has had its turn/,
  },
  {
    sentence: "the owner of an item holds no lock that its successor needs",
    edit: ["shares/share.js", "name: `${name}/${item}`", "name: `${name}/${item}/${Math.random()}`"],
    recipe: "dividing",
    symptom: /has a new holder|work began under|began before/,
  },
  {
    sentence: "an instance never gives up its excess",
    edit: ["shares/division.js", "settling.isOver = true;", ""],
    recipe: "dividing",
    symptom: /never became true that the shares are even/,
  },
  {
    sentence: "an item whose function has ended is not started again",
    edit: ["shares/share.js", "await pause(pauseMs,", "await pause(1e9,"],
    recipe: "dividing",
    symptom: /never became true that the shares are even/,
  },
  {
    sentence: "a due time that was claimed is still owed",
    edit: ["jobs/due.js", 'last?.state === "returned"', 'last !== undefined && last.state !== "ended"'],
    recipe: "scheduling",
    symptom: /ran for \d+ after|neither run nor reported/,
  },
  {
    sentence: "a run is claimed although its schedule has just been paused",
    edit: ["jobs/job-keys.js", "holder !== undefined && this.isStored", "false"],
    recipe: "scheduling",
    symptom: /was claimed after its pause/,
  },
  {
    sentence: "due times that have passed during an outage are not counted",
    edit: ["jobs/due.js", "1 + times.countBetween(first, due)", "0"],
    recipe: "scheduling",
    symptom: /neither run nor reported/,
  },
  {
    sentence: "an instance runs more schedules at once than it may",
    edit: ["jobs/slots.js", "this.free === 0", "this.free === -1"],
    recipe: "scheduling",
    symptom: /more runs at once/,
  },
  {
    sentence: "a live map changes after it was closed",
    fixedIn: "da84e5b8",
    edit: ["live-map.js", "if (this.signal.aborted)\n", "if (false)\n"],
    recipe: "live",
    symptom: /a closed live map has changed/,
  },
];

/** Returns the module hooks that plant a bug while the client is loaded. */
export function planting({ edit: [file, correct, faulty] }: PastBug): RegisterHooksOptions {
  // The bundled package has its own copy of the client, which no edit would reach. So load the package's compiled files
  // instead.
  const compiled = new URL("../../../../package/dist/testing.js", import.meta.url);
  return {
    resolve: (specifier, context, next) => next(specifier === "quorate/testing" ? compiled.href : specifier, context),
    load: (url, context, next) => {
      const loaded = next(url, context);
      if (url !== new URL(`../${file}`, import.meta.url).href) return loaded;
      const parts = readFileSync(new URL(url), "utf8").split(correct);
      if (parts.length !== 2) throw new Error(`${file} must contain "${correct}" once: update the bug`);
      return { ...loaded, source: parts.join(faulty) };
    },
  };
}
