/**
 * Opens a file and asks for its lock in one call (locks-M10).
 *
 * The master submits an ordinary `open` and an ordinary `acquire` together, so they share one round of the log, and
 * replicas of every release can execute them. Nothing relies on the two being adjacent in the log, or on both being
 * executed: the answer reports the handle's state, and a client that does not have the lock yet sends the same
 * `acquire` itself.
 */

import type { Cell } from "../cell/cell.ts";
import type { HandleOp, OpenOp } from "../cell/commands.ts";
import type { LockMode } from "../cell/records.ts";
import { type CellResult, refused } from "../cell/results.ts";
import type { Answer } from "./calls.ts";

/** The `acquire` that follows an `open`. It is the handle's first change, so the cell executes it only once. */
export function acquireAfter({ session, handle }: OpenOp, mode: LockMode): HandleOp {
  return { type: "acquire", session, handle, sequence: 1, mode, isPatient: true };
}

/** Refuses a call whose handle number belongs to another file, because its `acquire` would lock that file. */
export function refusalOfReuse({ handles }: Cell, { session, handle, path }: OpenOp): Answer | undefined {
  const known = handles.get(session, handle);
  return known === undefined || known.path === path
    ? undefined
    : refused("badRequest", `handle ${handle} is already open`);
}

/**
 * Answers the call, once the log has finished with both commands.
 * @param opened - The result of the `open`.
 */
export function requested({ files, handles }: Cell, op: OpenOp, opened: CellResult): Answer {
  const handle = handles.get(op.session, op.handle);
  // The cell refuses a repeated `open` as `badRequest` once its handle has made a change, as the first try's has.
  const isRepeated = opened.type === "refused" && opened.code === "badRequest" && handle?.path === op.path;
  if (opened.type !== "opened" && !isRepeated) return opened;
  if (handle === undefined) return refused("invalidHandle", `handle ${op.handle} is not open`);
  const { instance, lock } = handle;
  if (lock !== "held") return { type: "requested", instance, lock };
  return { type: "requested", instance, lock, generation: files.get(op.path)!.lockGeneration };
}
