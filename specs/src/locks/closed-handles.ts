/**
 * Checks that a closed handle stays closed (locks-H1). If it were reopened, the cell would have forgotten the changes
 * made through it, and would execute a delayed duplicate of one again.
 *
 * Real clients repeat calls, but real connections do not duplicate them. The simulator's network does, so only the
 * model checker's models use this check.
 */

import type { Broken } from "@quorate/kernel";
import type { Cell } from "@quorate/locks";

export class ClosedHandles {
  /** For each live session, whether each of its handles is open, by handle number. */
  private readonly sessions: Map<string, Map<number, boolean>> = new Map();

  /**
   * Checks the handles after each command.
   * @param cell - The state of the most advanced replica.
   */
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
