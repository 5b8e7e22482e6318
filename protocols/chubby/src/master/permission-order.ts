/**
 * Orders the changes that concern permissions. `open-lists.ts` checks each of them against the cell's current state,
 * and that check would be wrong if a conflicting change were still on its way through the log.
 *
 * The order works like a read-write lock: a change to a list runs alone, while changes that only name lists run side by
 * side. All other changes pass at once. A new master can start with an empty queue, because the cell ignores the
 * pending commands of an earlier master.
 */

import type { Cell } from "../cell/cell.ts";
import type { LockMode } from "../cell/records.ts";
import type { Change } from "./calls.ts";
import { affectsLists, mayCreate } from "./open-lists.ts";

interface Queued {
  readonly call: number;
  readonly op: Change;
}

export class PermissionOrder {
  /** The changes that wait for their turn, in the order of their requests. */
  readonly queue: Queued[] = [];
  /** The calls whose turn has come, and which the log has not executed yet. */
  private readonly running: Set<number | undefined> = new Set();
  private isExclusive = false;

  /** Queues a change that concerns permissions. Returns false for any other. */
  add(cell: Cell, call: number, op: Change): boolean {
    if (modeOf(cell, op) === undefined) return false;
    this.queue.push({ call, op });
    return true;
  }

  /** Returns the next change if its turn has come. Its turn lasts until {@link end}. */
  next(cell: Cell): Queued | undefined {
    const first = this.queue[0];
    if (first === undefined) return undefined;
    const isExclusive = modeOf(cell, first.op) === "exclusive";
    if (this.running.size > 0 && (isExclusive || this.isExclusive)) return undefined;
    this.isExclusive = isExclusive;
    this.running.add(first.call);
    return this.queue.shift();
  }

  end(call: number | undefined): void {
    this.running.delete(call);
  }
}

function modeOf({ handles }: Cell, op: Change): LockMode | undefined {
  if (op.type === "open") {
    if (affectsLists(op.path)) return mayCreate(op) ? "exclusive" : "shared";
    return op.acl === undefined ? undefined : "shared";
  }
  if (op.type !== "set" && op.type !== "setAcl" && op.type !== "delete") return undefined;
  const path = handles.get(op.session, op.handle)?.path;
  // If the cell does not know the handle yet, its `open` may still be in the log, and its file may be a list.
  if (path === undefined || affectsLists(path)) return "exclusive";
  return op.type === "setAcl" ? "shared" : undefined;
}
