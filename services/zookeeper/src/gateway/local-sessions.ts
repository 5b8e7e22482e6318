/**
 * Local sessions, which exist on this server only. Opening and renewing them writes nothing to the log, which suits
 * short-lived clients. They own no ephemeral nodes, and cannot move to another server.
 */

import type { SessionId } from "../state/session-id.ts";
import type { Session } from "../state/sessions.ts";

/** The lowest id of a local session. A global session's id is a zxid, and all zxids are lower than this. */
const FIRST_ID = 2 ** 52;

export class LocalSessions {
  private readonly sessions = new Map<SessionId, { readonly session: Session; activeAt: number }>();

  get size(): number {
    return this.sessions.size;
  }

  /**
   * Opens a new local session.
   * @param random - A whole number below 2 ** 52, from which the id is made.
   * @param now - Monotonic time in milliseconds, here and in the other methods.
   */
  open(
    random: number,
    { server, timeoutMs, password }: Pick<Session, "server" | "timeoutMs" | "password">,
    now: number,
  ): Session {
    const id = FIRST_ID + random;
    const times = { timeoutMs, renewals: 0, renewedMs: 0 };
    const session = { id, password, server, connection: 0, ...times };
    this.sessions.set(id, { session, activeAt: now });
    return session;
  }

  /** Returns a session if the password is correct. */
  resume(id: SessionId, password: string, now: number): Session | undefined {
    const local = this.sessions.get(id);
    if (local?.session.password !== password) return undefined;
    local.activeAt = now;
    return local.session;
  }

  has(id: SessionId): boolean {
    return this.sessions.has(id);
  }

  /** Renews a session, since its client has sent a packet. */
  renew(id: SessionId, now: number): void {
    const local = this.sessions.get(id);
    if (local !== undefined) local.activeAt = now;
  }

  /** Removes a session and returns it. */
  delete(id: SessionId): Session | undefined {
    const local = this.sessions.get(id);
    this.sessions.delete(id);
    return local?.session;
  }

  /** Removes the sessions that have expired and returns their ids. */
  expire(now: number): readonly SessionId[] {
    const expired: SessionId[] = [];
    for (const [id, { session, activeAt }] of this.sessions) {
      if (now - activeAt > session.timeoutMs) expired.push(id);
    }
    for (const id of expired) this.sessions.delete(id);
    return expired;
  }
}
