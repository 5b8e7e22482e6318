/** Changes that wait until clients have dropped the files from their caches. */

import { MultiMap } from "@quorate/kernel";

interface Blocked<Change> {
  readonly change: Change;
  /**
   * The sessions that the change waits for, each with the number of the invalidation notice that it has to acknowledge.
   */
  readonly waiting: Map<string, number>;
}

export class BlockedChanges<Change> {
  /** The blocked changes by number, in the order of their requests. */
  private readonly blocked: Map<number, Blocked<Change>> = new Map();
  /** For each session, the numbers of the changes that wait for it. */
  private readonly bySession: MultiMap<string, number> = new MultiMap();
  private last = 0;

  all(): readonly Change[] {
    return Array.from(this.blocked.values(), ({ change }) => change);
  }

  /**
   * Blocks a change until all sessions in `waiting` have acknowledged their cache invalidations.
   * @param waiting - For each session, the sequence number of the invalidation that it has to acknowledge.
   */
  add(change: Change, waiting: Map<string, number>): void {
    this.blocked.set(++this.last, { change, waiting });
    for (const session of waiting.keys()) this.bySession.add(session, this.last);
  }

  /**
   * Records that a client has acknowledged its cache invalidations up to number `seen`. Returns the changes that no
   * longer wait for any client.
   */
  release(session: string, seen: number): readonly Change[] {
    const released: Change[] = [];
    for (const number of this.bySession.get(session)) {
      const { change, waiting } = this.blocked.get(number)!;
      if (waiting.get(session)! > seen) continue;
      this.bySession.delete(session, number);
      waiting.delete(session);
      if (waiting.size > 0) continue;
      this.blocked.delete(number);
      released.push(change);
    }
    return released;
  }
}
