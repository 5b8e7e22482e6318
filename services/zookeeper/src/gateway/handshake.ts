/** The first packet of a connection: it opens a session or resumes one. */

import { JuteReader } from "../wire/reader.ts";
import { encodeServerCommand } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import { readSessionId, type SessionId } from "../state/session-id.ts";
import type { Session } from "../state/sessions.ts";
import type { StoreResult } from "../state/results.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";

export interface SessionSettings {
  /** This server's name. */
  readonly server: string;
  /** Source of randomness for session passwords, and for the ids of sessions that are not in the log. */
  readonly randomBytes: (count: number) => Buffer;
  readonly minSessionMs: number;
  readonly maxSessionMs: number;
  /** Whether clients that permit it can read while this server has no leader. */
  readonly allowsReadOnly: boolean;
  /**
   * Whether new sessions are local to this server. With `upgraded`, a local session becomes global when it creates its
   * first ephemeral node.
   */
  readonly localSessions: "off" | "on" | "upgraded";
}

export interface Handshake {
  readonly lastZxid: number;
  readonly timeoutMs: number;
  /** The id of the session to resume, or 0 for a new session. */
  readonly session: SessionId;
  readonly password: string;
  /**
   * Whether the handshake had the read-only flag. Clients before 3.4 neither send that flag nor expect it in the reply.
   */
  readonly hasReadOnlyFlag: boolean;
  readonly acceptsReadOnly: boolean;
}

/**
 * The outcome of a handshake. `session` is missing if the client's session has expired. The outcome is undefined if
 * this server cannot accept the client now, although another server might.
 */
export type Opened = { readonly session?: Session; readonly isReadOnly: boolean } | undefined;

const PASSWORD_BYTES = 16;
export const NO_PASSWORD: string = "\0".repeat(PASSWORD_BYTES);

/**
 * Decodes a connection's first packet.
 * @throws MalformedInput
 */
export function readHandshake(packet: Uint8Array): Handshake {
  const record = new JuteReader(packet);
  record.int();
  const lastZxid = record.long();
  const timeoutMs = record.int();
  const session = readSessionId(record);
  const password = record.binary() ?? NO_PASSWORD;
  const hasReadOnlyFlag = record.left > 0;
  const acceptsReadOnly = hasReadOnlyFlag && record.boolean();
  return { lastZxid, timeoutMs, session, password, hasReadOnlyFlag, acceptsReadOnly };
}

/**
 * Opens or resumes the session that a handshake asks for, and calls `onOpened` with the outcome. A client is accepted
 * only if this server's tree is at least as new as the last zxid that the client has seen.
 */
export function openSession(
  tree: ReplicatedTree,
  settings: SessionSettings,
  handshake: Handshake,
  onOpened: (opened: Opened) => void,
): void {
  const { server, minSessionMs, maxSessionMs, localSessions, randomBytes } = settings;
  const { lastZxid, session, password, acceptsReadOnly } = handshake;
  const timeoutMs = Math.min(Math.max(handshake.timeoutMs, minSessionMs), maxSessionMs);
  if (tree.hasFault) return onOpened(undefined);
  // A leader may have been elected since the last check.
  if (tree.isCutOff) tree.checkLeader();
  const retry = (isReadable: boolean): void =>
    isReadable ? openSession(tree, settings, handshake, onOpened) : onOpened(undefined);
  if (tree.isCutOff) {
    if (!acceptsReadOnly || !settings.allowsReadOnly) return onOpened(undefined);
    // A read-only server needs no quorum. But after a start it must first apply all writes that it knows to be
    // committed.
    if (tree.isReplaying) return tree.synchronize(retry, "stale");
    // Refuse a client that has seen a later zxid, because it would read older data here than it did before.
    if (lastZxid > tree.store.zxid) return onOpened(undefined);
    const readable = readOnlySession(tree, settings, { ...handshake, timeoutMs });
    return onOpened({ session: readable, isReadOnly: true });
  }
  // Wait until this server has caught up after its start. Opening a local session does not go through the log, so its
  // client could otherwise read the outdated tree from the last checkpoint.
  if (!tree.hasCaughtUp) return tree.synchronize(retry, "local");
  const finish = (result: StoreResult | undefined): void => {
    if (result === undefined) return onOpened(undefined);
    const { session: opened } = result;
    if (opened === undefined) return onOpened({ isReadOnly: false });
    // We may have learned the command's result from an installed snapshot, which can include later commands too. So
    // check that the session has not moved or ended since.
    const isCurrent = tree.store.sessions.get(opened.id)?.connection === opened.connection;
    onOpened(isCurrent ? { session: opened, isReadOnly: false } : undefined);
  };
  const open = (): void => {
    const now = tree.clock.now();
    if (session === 0) {
      const newPassword = randomBytes(PASSWORD_BYTES).toString("latin1");
      if (localSessions !== "off") {
        const local = tree.local.open(
          randomBytes(6).readUIntBE(0, 6),
          { server, timeoutMs, password: newPassword },
          now,
        );
        return onOpened({ session: local, isReadOnly: false });
      }
      const command = { type: "open", timeoutMs, password: newPassword, server } as const;
      return tree.execute(encodeServerCommand(command), finish);
    }
    const local = tree.local.resume(session, password, now);
    if (local !== undefined) return onOpened({ session: local, isReadOnly: false });
    // Reject an impossible password here, so that a long password is not written to the log.
    if (password.length !== PASSWORD_BYTES) {
      return finish({ zxid: 0, code: Code.sessionExpired });
    }
    const command = { type: "resume", session, timeoutMs, password, server } as const;
    tree.execute(encodeServerCommand(command), finish);
  };
  if (lastZxid <= tree.store.zxid) return open();
  // The client has seen a later zxid than this server has. Catch up with the leader, and refuse the client if it is
  // still ahead.
  tree.synchronize(() => {
    if (lastZxid <= tree.store.zxid) open();
    else onOpened(undefined);
  });
}

/**
 * Returns the session for a read-only connection: the client's own if this server knows it, and otherwise a temporary
 * one that is stored nowhere.
 */
function readOnlySession(
  tree: ReplicatedTree,
  { randomBytes }: SessionSettings,
  { session: id, password, timeoutMs }: Handshake,
): Session {
  const known = tree.local.resume(id, password, tree.clock.now()) ?? tree.store.sessions.get(id);
  if (known?.password === password) return known;
  // Pick an id of at most 2 ** 32. It cannot collide with a replicated session, because all their ids are greater.
  const unknown = randomBytes(4).readUInt32BE() + 1;
  const times = { timeoutMs, renewals: 0, renewedMs: 0 };
  return { id: unknown, password, connection: 0, server: "", ...times };
}
