/**
 * Sessions of clients with the ensemble. A session continues when its client connects to another
 * server.
 *
 * A session belongs to the connection that opened or resumed it last, identified by the zxid of
 * that change. Requests of earlier connections, which may still be in flight, are rejected.
 */

import type { SessionId } from "./session-id.ts";

/**
 * The value of `Session.server` for a session that was imported from Apache ZooKeeper, until its client reconnects.
 * ZooKeeper's files do not say when that client was last heard from. So {@link Sessions.onServerRestart} leaves such a
 * session alone, and it expires one timeout after the ensemble has a leader.
 */
export const IMPORTED = "(imported)";

export interface Session {
  readonly id: SessionId;
  readonly timeoutMs: number;
  /** 16 bytes, one character each. A client needs it to resume the session. */
  readonly password: string;
  /** The zxid at which the current connection opened or resumed the session. */
  readonly connection: number;
  /**
   * Number of renewals so far. An `expire` command carries this number, so that it does not end a session that was
   * renewed since.
   */
  readonly renewals: number;
  /** Cluster time of the last renewal. */
  readonly renewedMs: number;
  /** The server that the client is connected to; `""` after a restart of that server. */
  readonly server: string;
}

export class Sessions {
  private readonly sessions = new Map<SessionId, Session>();

  get size(): number {
    return this.sessions.size;
  }

  get(id: SessionId): Session | undefined {
    return this.sessions.get(id);
  }

  all(): readonly Session[] {
    return [...this.sessions.values()];
  }

  put(session: Session): void {
    this.sessions.set(session.id, session);
  }

  /**
   * Called when a server has restarted: marks its sessions as having no server. Returns all sessions that have no
   * server and whose timeout has passed.
   */
  onServerRestart(server: string, timeMs: number): readonly Session[] {
    for (const session of this.sessions.values()) {
      if (session.server === server) this.sessions.set(session.id, { ...session, server: "" });
    }
    // Sort the result, so that its order is the same on replicas that were restored from a snapshot.
    return this.all()
      .filter(({ server: at, renewedMs, timeoutMs }) => at === "" && renewedMs + timeoutMs <= timeMs)
      .toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Renews a session at `timeMs`. Does nothing if it has ended. */
  renew(id: SessionId, timeMs: number, changes: Partial<Session> = {}): Session | undefined {
    const session = this.sessions.get(id);
    if (session === undefined) return undefined;
    const renewals = session.renewals + 1;
    const renewed = { ...session, ...changes, renewals, renewedMs: timeMs };
    this.sessions.set(id, renewed);
    return renewed;
  }

  delete(id: SessionId): void {
    this.sessions.delete(id);
  }
}
