/**
 * Chubby's locks (Burrows 2006, §2.4). Every file is an advisory lock, which is held in shared or exclusive mode and
 * granted in the order of requests.
 *
 * If a holder is lost, nobody can take the lock until its _lock-delay_ has passed. That gives the lost holder's
 * requests in flight time to arrive before the next holder acts.
 */

import type { Events } from "./events.ts";
import type { Files } from "./files.ts";
import type { Handles } from "./handles.ts";
import type { Handle, LockMode } from "./records.ts";
import { type CellResult, DONE, refused } from "./results.ts";
import { parseSequencer } from "./sequencer.ts";

/** The state that locks need. */
export interface LockState {
  readonly files: Files;
  readonly handles: Handles;
  readonly events: Events;
  readonly revision: number;
}

/**
 * Whether a sequencer is still valid: its lock is held in the same mode and generation (the paper's CheckSequencer).
 */
export function isCurrent({ files, handles }: Pick<LockState, "files" | "handles">, text: string): boolean {
  const sequencer = parseSequencer(text);
  if (sequencer === undefined) return false;
  const { path, generation, mode } = sequencer;
  const holder = handles.firstHolder(path);
  return files.get(path)?.lockGeneration === generation && holder?.mode === mode;
}

export function acquire(state: LockState, handle: Handle, mode: LockMode, isPatient: boolean): CellResult {
  const { files, handles, events, revision } = state;
  const { path } = handle;
  if (handle.lock === "held") {
    if (handle.mode !== mode) return refused("badRequest", `this handle already holds the ${handle.mode} lock`);
    return { type: "held", generation: files.get(path)!.lockGeneration };
  }
  if (handle.lock === "waiting") return refused("badRequest", "this handle is already waiting for the lock");
  // A new request may not overtake waiting ones, or the first of them might starve.
  if (handles.waitingCount(path) === 0 && isFree(state, path, mode)) {
    return hold(state, { ...handle, mode });
  }
  events.tell(handles.holdersOf(path), "lockConflict", path);
  if (!isPatient) return refused("busy", `the lock of ${path} is held or delayed`);
  handles.put({ ...handle, mode, lock: "waiting", since: revision });
  return { type: "waiting" };
}

/** Releases a handle's lock, or removes the handle from the lock's queue. */
export function release(state: LockState, handle: Handle): CellResult {
  const { handles, events } = state;
  if (handle.lock === "none") return DONE;
  handles.put({ ...handle, lock: "none" });
  if (handle.lock === "waiting") events.settled(handle);
  grant(state, handle.path);
  return DONE;
}

/** Grants a lock to the handles at the head of its queue, for as long as their modes allow. */
export function grant(state: LockState, path: string): void {
  const { handles, events } = state;
  for (;;) {
    const next = handles.firstWaiting(path);
    if (next === undefined || !isFree(state, path, next.mode)) return;
    const result = hold(state, next);
    handles.put({ ...handles.get(next.session, next.number)!, result });
    events.settled(next);
  }
}

/** Starts the lock-delay of a lock whose holder was lost. A longer delay that is already running stays in force. */
export function delay({ files }: LockState, { path, lock, lockDelayMs }: Handle): void {
  const node = files.get(path)!;
  if (lock === "held" && lockDelayMs > node.lockDelayMs) files.put({ ...node, lockDelayMs });
}

function isFree({ files, handles }: LockState, path: string, mode: LockMode): boolean {
  if (files.get(path)!.lockDelayMs > 0) return false;
  const holder = handles.firstHolder(path);
  return holder === undefined || (holder.mode === "shared" && mode === "shared");
}

function hold({ files, handles, events, revision }: LockState, handle: Handle): CellResult {
  const { path } = handle;
  const node = files.get(path)!;
  const wasFree = handles.firstHolder(path) === undefined;
  const generation = wasFree ? revision : node.lockGeneration;
  if (wasFree) {
    files.put({ ...node, lockGeneration: generation });
    events.tellAll(handles, path, "lockAcquired");
  }
  handles.put({ ...handle, lock: "held" });
  return { type: "held", generation };
}
