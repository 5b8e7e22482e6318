/** The first packet of a connection: it opens a session or resumes one. */

import { JuteReader } from "../wire/reader.ts";
import { encodeServerCommand } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import type { Session } from "../state/sessions.ts";
import type { StoreResult } from "../state/results.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";

export interface SessionSettings {
  /** This server's name. */
  readonly server: string;
  /** The source of passwords, and of the ids of sessions that are not in the log. */
  readonly randomBytes: (count: number) => Buffer;
  readonly minSessionMs: number;
  readonly maxSessionMs: number;
  /** Whether clients that permit it can read while this server has no leader. */
  readonly allowsReadOnly: boolean;
  /** Whether new sessions are local, and become global with their first ephemeral node. */
  readonly localSessions: "off" | "on" | "upgraded";
}

export interface Handshake {
  readonly lastZxid: number;
  readonly timeoutMs: number;
  /** 0 for a new session. */
  readonly session: number;
  readonly password: string;
  /** Clients before 3.4 neither send nor expect the flag of read-only sessions. */
  readonly isModern: boolean;
  readonly acceptsReadOnly: boolean;
}

/** The outcome: no session if it has expired, undefined if another server may accept the client. */
export type Opened = { readonly session?: Session; readonly isReadOnly: boolean } | undefined;

const PASSWORD_BYTES = 16;
export const NO_PASSWORD: string = "\0".repeat(PASSWORD_BYTES);

/** @throws MalformedInput */
export function readHandshake(packet: Uint8Array): Handshake {
  const record = new JuteReader(packet);
  record.int();
  const lastZxid = record.long();
  const timeoutMs = record.int();
  const session = record.long();
  const password = record.binary() ?? NO_PASSWORD;
  const isModern = record.left > 0;
  const acceptsReadOnly = isModern && record.boolean();
  return { lastZxid, timeoutMs, session, password, isModern, acceptsReadOnly };
}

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
    // Read-only mode serves without a quorum, but not before the server has applied all that it knows to be committed.
    if (tree.isReplaying) return tree.synchronize(retry, "stale");
    // The client would read older data than before.
    if (lastZxid > tree.store.zxid) return onOpened(undefined);
    const readable = readOnlySession(tree, settings, { ...handshake, timeoutMs });
    return onOpened({ session: readable, isReadOnly: true });
  }
  // A local session does not pass through the log, so nothing else would keep it from the tree of the last checkpoint.
  if (!tree.hasCaughtUp) return tree.synchronize(retry, "local");
  const finish = (result: StoreResult | undefined): void => {
    if (result === undefined) return onOpened(undefined);
    const { session: opened } = result;
    if (opened === undefined) return onOpened({ isReadOnly: false });
    // The command may have waited for an election. A later check would close this connection.
    if (tree.isCutOff) tree.checkLeader();
    // A result that arrives with a snapshot is older than the tree, in which the session may have moved or ended.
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
    // Neither can be right, and a long password would be written to the log.
    if (!Number.isSafeInteger(session) || session < 0 || password.length !== PASSWORD_BYTES) {
      return finish({ zxid: 0, code: Code.sessionExpired });
    }
    const command = { type: "resume", session, timeoutMs, password, server } as const;
    tree.execute(encodeServerCommand(command), finish);
  };
  if (lastZxid <= tree.store.zxid) return open();
  // The client has seen a later zxid than this server.
  tree.synchronize(() => {
    if (lastZxid <= tree.store.zxid) open();
    else onOpened(undefined);
  });
}

/** The client's own session if this server has it; otherwise a new local one. */
function readOnlySession(
  tree: ReplicatedTree,
  { randomBytes }: SessionSettings,
  { session: id, password, timeoutMs }: Handshake,
): Session {
  const known = tree.local.resume(id, password, tree.clock.now()) ?? tree.store.sessions.get(id);
  if (known?.password === password) return known;
  // Sessions of the log have greater numbers.
  const unknown = randomBytes(4).readUInt32BE() + 1;
  const times = { timeoutMs, renewals: 0, renewedMs: 0 };
  return { id: unknown, password, connection: 0, server: "", ...times };
}
