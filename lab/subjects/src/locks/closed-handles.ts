/**
 * Checks that a closed handle stays closed (locks-H1). Closing a handle discards its record of executed changes. If a
 * delayed `open` reopened it, a delayed duplicate of a change could therefore execute twice.
 *
 * Only the model checker's models use this check. The simulator's network duplicates messages, which real connections
 * never do, so it would report violations that cannot happen.
 */

import type { Broken } from "@quorate/kernel";
import type { Cell } from "@quorate/chubby-protocol";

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
