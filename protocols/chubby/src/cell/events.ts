/** Events in a cell. The master handles them, and sends them to clients. */

import type { Handles } from "./handles.ts";
import type { Handle, Interest } from "./records.ts";

export const EVENTS = [
  "contents",
  "childAdded",
  "childChanged",
  "childRemoved",
  /** The lock of the file passed from free to held. */
  "lockAcquired",
  /** Another handle requests the lock that this one holds. */
  "lockConflict",
  /** An administrator has broken the lock that this handle held. */
  "lockLost",
  /** The file of the handle was deleted. */
  "handleInvalid",
] as const;
export type EventName = (typeof EVENTS)[number];

/**
 * An event for the client that owns a handle. It is sent after the change, so a read that follows sees that change or a
 * later one.
 */
export interface HandleEvent {
  readonly event: EventName;
  readonly handle: number;
  /** The path of the affected file. For a directory's events, this is the child's path. */
  readonly path: string;
}

export type CellEvent =
  | { readonly type: "event"; readonly session: string; readonly event: HandleEvent }
  /** A handle has stopped waiting for its lock: it got the lock, gave up, or is gone. */
  | { readonly type: "settled"; readonly session: string; readonly handle: number }
  | { readonly type: "ended"; readonly session: string };

/**
 * For each kind of event, the subscription that a handle needs in order to receive it. Events that are not listed need
 * no subscription.
 */
const INTEREST_IN: { readonly [E in EventName]?: Interest } = {
  contents: "contents",
  childAdded: "children",
  childChanged: "children",
  childRemoved: "children",
  lockAcquired: "locks",
  lockConflict: "conflicts",
};

/** Collects events on the master; other replicas drop them. */
export class Events {
  private isObserved = false;
  private events: CellEvent[] = [];

  /** Returns the events since the last call. Events are recorded only from the first call on. */
  take(): readonly CellEvent[] {
    this.isObserved = true;
    if (this.events.length === 0) return this.events;
    const taken = this.events;
    this.events = [];
    return taken;
  }

  /** Stops collecting events, and drops those not yet taken. */
  ignore(): void {
    this.isObserved = false;
    this.events = [];
  }

  /**
   * Adds an event about `path` for each subscribed handle that is open at `at`, which is either that file or its
   * directory.
   */
  tellAll(handles: Handles, at: string, event: EventName, path: string = at): void {
    if (this.isObserved) this.tell(handles.at(at), event, path);
  }

  /** Adds an event for each of the given handles that has subscribed to it. */
  tell(handles: readonly Handle[], event: EventName, path: string): void {
    if (!this.isObserved) return;
    const interest = INTEREST_IN[event];
    for (const { session, number, interests } of handles) {
      if (interest !== undefined && !interests.includes(interest)) continue;
      this.events.push({ type: "event", session, event: { event, handle: number, path } });
    }
  }

  settled({ session, number }: Handle): void {
    if (this.isObserved) this.events.push({ type: "settled", session, handle: number });
  }

  ended(session: string): void {
    if (this.isObserved) this.events.push({ type: "ended", session });
  }
}
