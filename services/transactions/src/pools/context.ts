/** Keeps callbacks in the async context of the code that passed them, because that context names the current transaction. */

import { AsyncResource } from "node:async_hooks";

/** Works like `AsyncResource.bind`, which is too slow to call for each query in Node 20. */
export function inCallerContext<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  const resource = new AsyncResource("quorate");
  return (...args) => resource.runInAsyncScope(callback, undefined, ...args);
}
