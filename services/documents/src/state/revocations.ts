/**
 * The users of which the access was ended. Revocations are numbered, and each edit carries the number of the last one that
 * its node had applied when the user was authenticated. So the log refuses the edit, also if its node lags behind.
 */

/** The user of a session. */
export interface Author {
  readonly user: string;
  /** Number of revocations before the user was authenticated. */
  readonly epoch: number;
}

/** The last revocation of a user. */
export interface Revocation extends Author {
  /** Milliseconds since 1970. */
  readonly timeMs: number;
}

export class Revocations {
  readonly byUser: Map<string, Revocation> = new Map();
  /** Number of revocations. */
  epoch = 0;

  add(user: string, timeMs: number): void {
    this.set({ user, epoch: this.epoch + 1, timeMs });
  }

  set(revocation: Revocation): void {
    this.byUser.set(revocation.user, revocation);
    this.epoch = Math.max(this.epoch, revocation.epoch);
  }

  isRevoked(author: Author | undefined): boolean {
    return author !== undefined && (this.byUser.get(author.user)?.epoch ?? 0) > author.epoch;
  }
}
