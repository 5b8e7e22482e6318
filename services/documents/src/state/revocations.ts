/**
 * The users and documents whose access was revoked. Revocations are numbered, and that number is called the _epoch_.
 * Each edit carries the epoch that its node had reached when the user was authenticated. The state machine can
 * therefore refuse an edit from a revoked session, even if it comes from a node that lags behind.
 */

/** The user of a session. */
export interface Author {
  /** The user's name, or "" if neither the `authenticate` hook nor a token has named one. */
  readonly user: string;
  /** The epoch of the last revocation at the time when the user was authenticated. */
  readonly epoch: number;
  /** The context for the `change` hook, as JSON. It may hold a token, so it must never be logged or shown. */
  readonly context?: string | undefined;
}

/** The epoch of an author whose edit no revocation can refuse. */
export const IRREVOCABLE: number = Number.MAX_SAFE_INTEGER;

/** The last revocation of a user or of a document. */
export interface Revocation {
  readonly scope: "user" | "document";
  /** The name of the user or of the document. */
  readonly name: string;
  readonly epoch: number;
  /** When the revocation was applied, in milliseconds since 1970. */
  readonly timeMs: number;
}

export class Revocations {
  /** The epoch of the last revocation. */
  epoch = 0;
  private readonly last = { user: new Map<string, Revocation>(), document: new Map<string, Revocation>() };

  add(scope: Revocation["scope"], name: string, timeMs: number): void {
    this.set({ scope, name, epoch: this.epoch + 1, timeMs });
  }

  set(revocation: Revocation): void {
    this.last[revocation.scope].set(revocation.name, revocation);
    this.epoch = Math.max(this.epoch, revocation.epoch);
  }

  all(): Revocation[] {
    return [...this.last.user.values(), ...this.last.document.values()];
  }

  /** Returns the epoch of a document's last revocation, or 0 if it has none. */
  epochOf(document: string): number {
    return this.last.document.get(document)?.epoch ?? 0;
  }

  /** Returns when the user or the document was last revoked, or -Infinity if neither ever was. */
  lastMs(user: string, document: string): number {
    const both = [this.last.user.get(user), this.last.document.get(document)];
    return Math.max(...both.map((each) => each?.timeMs ?? -Infinity));
  }

  /** Whether the author's user, or the document if one is given, was revoked after the author was authenticated. */
  isRevoked(author: Author | undefined, document: string = ""): boolean {
    if (author === undefined) return false;
    const { user, epoch } = author;
    if ((this.last.user.get(user)?.epoch ?? 0) > epoch) return true;
    return this.epochOf(document) > epoch;
  }
}
