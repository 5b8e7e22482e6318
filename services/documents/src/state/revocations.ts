/**
 * The users whose access was revoked. Revocations are numbered, and that number is called the _epoch_. Each edit
 * carries the epoch that its node had reached when the user was authenticated. The state machine can therefore refuse a
 * revoked user's edit, even if it comes from a node that lags behind.
 */

/** The user of a session. */
export interface Author {
  readonly user: string;
  /** The cluster's total number of revocations at the time when the user was authenticated. */
  readonly epoch: number;
}

/** The last revocation of a user. */
export interface Revocation extends Author {
  /** When the revocation was applied, in milliseconds since 1970. */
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
