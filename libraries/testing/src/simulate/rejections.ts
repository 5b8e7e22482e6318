/**
 * Finds out where a promise that nobody handles was created. The error's own stack rarely helps, because it leads to
 * the socket or timer that failed, and not to the call that lacks an `await` or a `catch`.
 */

import { createHook } from "node:async_hooks";

import { withoutStarts } from "./modules.ts";

const SHOWN_FRAMES = 3;

const stacks = new WeakMap<object, { stack?: string }>();

/**
 * Remembers the stack of each promise that is created during a run. That is slow, so only the run in a failure's report
 * does it.
 */
export function recordingOrigins<Result>(run: () => Promise<Result>): Promise<Result> {
  const hook = createHook({ init }).enable();
  return run().finally(() => hook.disable());
}

/**
 * Returns the innermost calls that led to a promise, without those in Node. It returns none if they were not recorded.
 */
export function originOf(promise: unknown): string[] {
  const frames = stacks.get(Object(promise) as object)?.stack?.split("\n") ?? [];
  const own = frames.filter((frame) => /:\d+/.test(frame) && !/[ (]node:/.test(frame));
  return own.slice(0, SHOWN_FRAMES).map((frame) => withoutStarts(frame.trim()));
}

function init(_asyncId: number, type: string, _trigger: number, resource: object): void {
  if (type !== "PROMISE") return;
  const holder = {};
  Error.captureStackTrace(holder, init);
  stacks.set(resource, holder);
}
