/**
 * Checks a user's process before it runs. The check for promises wraps the process instead of being part of the driver,
 * so that the node's own processes pay nothing for it.
 */

import { withDetached } from "@quorate/calls";
import {
  HANDLERS,
  isProcess,
  type Process,
  refuseAsyncProcess,
  type Vocabulary,
  withSynchronous,
} from "@quorate/kernel";

/**
 * Returns a process that passes each call on outside any caller's async context, and throws if the handler returns a
 * promise (K1).
 *
 * @throws TypeError if `process` is not a process, or has a method that is declared `async`.
 */
export function checkedProcess<V extends Vocabulary>(process: Process<V>): Process<V> {
  if (!isProcess(process)) {
    throw new TypeError(
      "`process` must be an object with the methods onStart and onMessage: `new MyProcess()`, not its class",
    );
  }
  refuseAsyncProcess(process);
  return withDetached(withSynchronous(process, HANDLERS), HANDLERS);
}
