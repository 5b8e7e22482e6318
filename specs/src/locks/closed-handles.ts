/**
 * Checks that a closed handle stays closed (locks-H1). Otherwise the cell has forgotten its changes, and executes a delayed
 * copy of one again.
 *
 * Clients repeat calls, but connections do not duplicate them. The network of a simulation does, so only models check this.
 */

import type { Broken } from "@quorate/kernel";
import type { Cell } from "@quorate/locks";

export class ClosedHandles {
  /** Whether each handle of a living session is open, by session and number. */
  private readonly sessions: Map<string, Map<number, boolean>> = new Map();

  /** @param cell - Of the most advanced replica, after each command. */
  observe({ sessions, handles }: Cell): Broken | undefined {
    for (const name of this.sessions.keys()) if (!sessions.has(name)) this.sessions.delete(name);
    for (const name of sessions.keys()) {
      const before = this.sessions.get(name) ?? new Map<number, boolean>();
      const after = new Map(Array.from(before.keys(), (number) => [number, false]));
      for (const { number } of handles.ofSession(name)) {
        if (before.get(number) === false) {
          return { invariant: "locks-H1", text: `handle ${number} of ${name} is open again` };
        }
        after.set(number, true);
      }
      this.sessions.set(name, after);
    }
    return undefined;
  }
}
