/**
 * Lets one client's conflicting transactions take turns. Otherwise all of them would try again together, and each round
 * would let only one commit.
 *
 * A turn only saves work, because the commit still checks for conflicts. So it ends by itself after a while, and a slow
 * transaction, or one that waits for another with the same key, holds nobody up for long.
 */

const TURN_MS = 1000;

export interface Turn {
  /** Resolves when all earlier turns for any of the keys have ended. */
  readonly begun: Promise<unknown>;
  /** Ends the turn, or gives it up before it has begun. */
  readonly end: () => void;
}

export class Turns {
  /** For each key that has turns, the end of the last one. */
  private readonly last = new Map<string, Promise<unknown>>();

  has(key: string): boolean {
    return this.last.has(key);
  }

  /** Joins the lines of all keys in one step, so that two turns never wait for each other. */
  take(keys: readonly string[]): Turn {
    const begun = Promise.all(keys.flatMap((key) => this.last.get(key) ?? []));
    const { promise: wasEnded, resolve: end } = Promise.withResolvers<void>();
    const last = async (): Promise<void> => {
      await begun;
      const timer = setTimeout(end, TURN_MS);
      await wasEnded;
      clearTimeout(timer);
      for (const key of keys) if (this.last.get(key) === ended) this.last.delete(key);
    };
    const ended = last();
    for (const key of keys) this.last.set(key, ended);
    return { begun, end };
  }
}
