/**
 * One client's WebSocket connection. A y-websocket client uses it for a single document. A Hocuspocus client
 * multiplexes several: each message starts with an _address_, which names the document, and each address is opened with
 * its own token.
 */

import { erasureOf } from "@quorate/crdt/document";
import { MalformedInput, Reader, text, uint } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { Credentials, Granted } from "./access.ts";
import type { DocumentOpener, OpenResult } from "./document-opener.ts";
import { Inbox } from "./inbox.ts";
import { retryMs } from "../hooks/hook-calls.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Rooms } from "../rooms/rooms.ts";
import { isInvalid, Session } from "../rooms/session.ts";
import { EarlyMessages } from "../rooms/stateless.ts";
import type { Revocations } from "../state/revocations.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import {
  addressOf,
  AUTH,
  authMessage,
  DELETED,
  MESSAGE,
  QUERY_AWARENESS,
  SYNC,
  syncMessage,
} from "../wire/messages.ts";
import { RateLimiter } from "../wire/rate-limiter.ts";

/** What a client sends in its HTTP upgrade request. */
export interface Handshake extends Omit<Credentials, "token"> {
  /** Version of the editor's schema. */
  readonly schema: number;
  /** The document of a y-websocket client, and its token. */
  readonly only?: { readonly name: string; readonly token: string } | undefined;
}

export interface ConnectionOptions extends Handshake {
  readonly socket: Channel;
  readonly rooms: Rooms;
  readonly editing: Editing;
  readonly opener: DocumentOpener;
  /** How many messages per second a client may send. See {@link RateLimiter}. */
  readonly rate: number;
  readonly clock: Clock;
  readonly onStateless: (session: Session, payload: string) => void;
  readonly onError: (error: unknown) => void;
}

const NAME_UNITS = 500;
const ADDRESS_UNITS = 2 * NAME_UNITS;
/** Maximum number of documents that one connection may have open. */
const DOCUMENTS = 100_000;
/** Maximum number of documents that one connection may be opening at the same time. */
const OPENINGS = 64;
/**
 * A connection remembers the documents that it was refused, in order to ignore their messages. This is the memory limit
 * for that list. Each entry counts as `ADDRESS_BYTES` plus the length of the document's name.
 */
const REFUSED_BYTES = 2 << 20;
const ADDRESS_BYTES = 64;
/**
 * How long to wait before disconnecting a client because a hook has failed. Without this delay, the client would
 * reconnect at once.
 */
const FAILED_MS = 1000;
/** A connection without open documents is closed after a hook has failed this many times. */
const ATTEMPTS = 4;
/**
 * Encoding a SyncStep2 for a client takes time, so it counts towards the client's rate limit. It is charged like an
 * incoming message of its size divided by this number.
 */
const SYNC_STEP2_COST_DIVISOR = 16;
/** How long a suspended session waits for the outcomes of its edits before its client is authenticated once more. */
const SETTLE_MS = 100;
/** After this long without a message to a client, it gets a keep-alive message. */
const QUIET_MS = 20_000;

/** Returns why a document name is invalid, or "" if it is valid. */
export function nameFault(name: string): string {
  // oxlint-disable-next-line no-control-regex -- names with these characters are refused
  const isValid = name !== "" && name.length <= NAME_UNITS && !/[\u0000-\u001f\u007f\p{Surrogate}]/u.test(name);
  return isValid ? "" : `a document's name must have 1 to ${NAME_UNITS} characters, none of them control characters`;
}

export class Connection {
  private readonly options: ConnectionOptions;
  /** The open sessions by address. A y-websocket connection has one, with the address "". */
  private readonly sessions = new Map<string, Session>();
  /** The addresses whose messages are ignored, because their token or one of their edits was refused. */
  private readonly refused = new Set<string>();
  private refusedBytes = 0;
  /** The token with which each session was last admitted. It is needed to ask the `authenticate` hook again. */
  private readonly tokens = new WeakMap<Session, string>();
  /**
   * The address of a document to which the client has just been admitted, while the messages that waited for that are
   * handled. The access does not expire during this time, so the client makes progress even if its `untilMs` passed
   * while it was being admitted.
   */
  private justAdmitted: string | undefined;
  private readonly early = new EarlyMessages();
  private readonly inbox: Inbox;
  /**
   * The documents that failed to open and are waiting for a retry, by address. Each value is a function that cancels
   * the retry's timer.
   */
  private readonly retries = new Map<string, () => void>();
  private readonly limiter: RateLimiter;
  /**
   * Cancels the timer that resumes reading. It is set while the socket is paused because the client exceeded its rate.
   */
  private cancelPause: (() => void) | undefined;

  constructor(options: ConnectionOptions) {
    const { socket, only } = options;
    this.options = options;
    this.limiter = new RateLimiter(options.rate);
    this.inbox = new Inbox(socket, only ? 1 : OPENINGS, (data) => this.handle(data));
  }

  start(): void {
    const { only } = this.options;
    if (only !== undefined) this.open(only.name, "", only.token);
  }

  onMessage(data: Uint8Array): void {
    this.limit(data.length);
    this.inbox.receive(data);
  }

  onClose(): void {
    this.cancelPause?.();
    for (const cancel of this.retries.values()) cancel();
    for (const address of this.sessions.keys()) this.leave(address);
  }

  /**
   * Closes the connection if its user's access was revoked. The client then reconnects, and the application decides
   * again. If only a document was revoked, its session is checked in place, so that the others are not interrupted.
   */
  checkRevoked(revocations: Revocations): void {
    for (const session of this.sessions.values()) {
      const { author } = session.permission;
      if (revocations.isRevoked(author)) return this.options.socket.close(CLOSE.tryLater, "the access was revoked");
      if (revocations.isRevoked(author, session.room.name)) this.recheck(session, "revoked");
    }
  }

  /**
   * Checks that the sessions' tokens have not expired, and keeps a quiet connection alive. The gateway calls it every
   * few seconds.
   */
  tick(): void {
    const { socket, clock } = this.options;
    for (const each of this.sessions.values()) if (!each.checkToken()) return;
    if (clock.now() - socket.wroteMs <= QUIET_MS) return;
    const [session] = this.sessions.values();
    if (session !== undefined) session.keepAlive();
    // Send a keep-alive even though all of the client's documents were refused, and address it to the empty document
    // name. Otherwise the client would close the silent connection, reconnect and send everything again.
    else if (this.refused.size > 0) socket.send([QUERY_AWARENESS], addressOf(""));
  }

  /** Counts a message towards the rate limit, and pauses reading from the socket if the client has exceeded it. */
  private limit(bytes: number): void {
    const { socket, clock } = this.options;
    const pauseMs = this.limiter.count(bytes, clock.now(), this.sessions.size);
    if (pauseMs === 0 || this.cancelPause !== undefined) return;
    socket.hold();
    this.cancelPause = clock.after(pauseMs, () => {
      this.cancelPause = undefined;
      socket.release();
    });
  }

  private handle(data: Uint8Array): void {
    const { socket, only } = this.options;
    if (!socket.isOpen) return;
    try {
      const reader = new Reader(data);
      const address = only === undefined ? text.read(reader) : "";
      if (address.length > ADDRESS_UNITS) throw new MalformedInput(nameFault(address));
      const session = this.sessions.get(address);
      // If it is time to authenticate the client again, `checkToken` starts that and pauses this address. The message
      // is then deferred below until the result is known.
      if (session?.permission.recheckMs !== undefined) session.checkToken();
      if (this.inbox.defer(address, data)) return;
      if (only !== undefined) return session?.receive(reader);
      const type = data[reader.offset];
      if (type === MESSAGE.auth) this.onAuth(address, reader);
      else if (type === MESSAGE.close) {
        this.forget(address);
        this.early.take(address);
        this.leave(address);
      } else if (session === undefined) {
        this.ignore(address);
        if (type === MESSAGE.stateless) this.early.keep(address, data.subarray(reader.offset));
      } else session.receive(reader);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Adds an address (a document on this connection) to the list of addresses whose messages are ignored. Even a client
   * without any permission can make that list grow, so the connection is closed if the list gets too large.
   */
  private ignore(address: string): void {
    if (this.refused.has(address)) return;
    this.refused.add(address);
    this.refusedBytes += ADDRESS_BYTES + address.length;
    if (this.refusedBytes <= REFUSED_BYTES) return;
    this.options.socket.close(CLOSE.malformed, "too many documents without a valid token");
  }

  /** Stops ignoring an address. Returns whether its messages were being ignored. */
  private forget(address: string): boolean {
    const wasRefused = this.refused.delete(address);
    if (wasRefused) this.refusedBytes -= ADDRESS_BYTES + address.length;
    return wasRefused;
  }

  private onAuth(address: string, reader: Reader): void {
    uint.read(reader);
    if (uint.read(reader) !== AUTH.token) throw new MalformedInput("the authentication message has no token");
    const token = text.read(reader);
    // When a client opens one document several times on a connection, the address is the name, a NUL character and an
    // id.
    const [name = ""] = address.split("\0", 1);
    const fault = nameFault(name);
    if (fault !== "") throw new MalformedInput(fault);
    if (this.sessions.size < DOCUMENTS || this.sessions.has(address)) this.open(name, address, token);
    else this.refuse(address, `a connection can have at most ${DOCUMENTS} open documents`, CLOSE.malformed);
  }

  /** Suspends a session, and asks the application again with the credentials that the client has last sent. */
  private recheck(session: Session, cause: "expired" | "revoked"): void {
    const { address, room } = session;
    session.suspend();
    // If the client is being authenticated already, that decision resumes the session.
    if (this.inbox.isPaused(address)) return;
    // A refusal may only mean that the cookie or token is outdated, so let the client reconnect with its current one.
    // The exception is a revocation on a connection with other documents, which a reconnect would interrupt.
    const mayReconnect = cause === "expired" || this.sessions.size === 1;
    this.open(room.name, address, this.tokens.get(session)!, mayReconnect);
  }

  /**
   * Starts to open a document. Later messages for this address wait until the client is admitted or refused.
   * @param mayReconnect - Whether a refusal makes the client connect again, instead of being final.
   */
  private open(name: string, address: string, token: string, mayReconnect = false): void {
    const { socket, opener, headers, parameters, clock } = this.options;
    let failures = 0;
    const attempt = (): void => opener.open(name, { token, headers, parameters }, onResult);
    const onResult = (result: OpenResult): void => {
      // If the socket is closing, do not open the document. Still release its buffered messages, because reading from
      // the socket must go on.
      if (!socket.isOpen) return this.inbox.resume(address);
      if (result.type === "failed") {
        const giveUp = (): void => onResult({ ...result, type: "unavailable" });
        const cancel = this.mayRetry(address, ++failures)
          ? clock.after(retryMs(failures), attempt)
          : clock.after(FAILED_MS, giveUp);
        return void this.retries.set(address, cancel);
      }
      if (result.type === "granted" && this.sessions.get(address)?.isUnsettled)
        return void this.retries.set(address, clock.after(SETTLE_MS, attempt));
      this.retries.delete(address);
      this.justAdmitted = address;
      try {
        if (result.type === "granted") this.begin(name, address, result, token);
        else if (result.type === "denied" && !mayReconnect) this.refuse(address, result.reason, CLOSE.unauthorized);
        else if (result.type === "damaged") this.refuse(address, result.reason, CLOSE.damaged);
        else socket.close(CLOSE.tryLater, result.reason);
      } catch (error) {
        this.fail(error);
      }
      this.inbox.resume(address);
      this.justAdmitted = undefined;
    };
    this.inbox.pause(address);
    attempt();
  }

  /**
   * Whether to retry a failed hook on this connection. If not, the connection is closed, and the client reconnects with
   * its current token.
   */
  private mayRetry(address: string, failures: number): boolean {
    // Do not retry if the inbox is full, because messages for all other documents would be blocked meanwhile. Nor if
    // the document is already open, because the client could go on reading with its old token.
    if (this.inbox.isFull || this.sessions.has(address)) return false;
    // If other documents are open, retry without limit, because closing the connection would interrupt them.
    return failures < ATTEMPTS || this.sessions.size > 0;
  }

  private begin(name: string, address: string, permission: Granted, token: string): void {
    const { socket, rooms, editing, schema, clock } = this.options;
    if (editing.isDeleted(name)) return this.refuseDeleted(address, erasureOf(editing.read(name)));
    const prefix = prefixOf(address);
    const scope = permission.canWrite ? "read-write" : "readonly";
    if (address !== "") socket.send([authMessage(AUTH.granted, scope)], prefix);
    const isLate = this.forget(address);
    const known = this.sessions.get(address);
    if (known !== undefined) {
      // The client was authenticated again. Keep its session, because a new session would miss the edits that are
      // queued for the next broadcast.
      this.tokens.set(known, token);
      return known.resume(permission);
    }
    const room = rooms.open(name);
    const session: Session = new Session({
      room,
      socket,
      address,
      prefix,
      editing,
      permission,
      schema,
      clock,
      onAwarenessChanged: (clients, isFirst) => rooms.tell(room, clients, isFirst),
      onStateless: (payload) => this.options.onStateless(session, payload),
      onRecheck: () => {
        if (this.justAdmitted !== address) this.recheck(session, "expired");
      },
      onSyncStep2Sent: (bytes) => this.limit(bytes / SYNC_STEP2_COST_DIVISOR),
      onInvalid: (reason) => this.refuse(address, reason, CLOSE.malformed),
      onDeleted: (erasure) => this.refuseDeleted(address, erasure),
    });
    this.sessions.set(address, session);
    this.tokens.set(session, token);
    room.sessions.add(session);
    session.begin(isLate);
    for (const message of this.early.take(address)) session.receive(new Reader(message));
  }

  /**
   * Ends a session because its token was refused, or because an edit cannot be stored. A Hocuspocus client gets a
   * "denied" message instead of a WebSocket close code. After a close code it would reconnect at once and send the same
   * data again.
   */
  private refuse(address: string, reason: string, code: number): void {
    const { socket } = this.options;
    this.leave(address);
    if (address === "") return socket.close(code, reason);
    this.ignore(address);
    socket.send([authMessage(AUTH.denied, reason)], addressOf(address));
  }

  /**
   * Tells a client that its document was deleted. It first gets the `erasure`, which removes all that we have had from
   * its replica.
   */
  private refuseDeleted(address: string, erasure: Uint8Array): void {
    this.options.socket.send([syncMessage(SYNC.update, erasure)], prefixOf(address));
    this.refuse(address, DELETED, CLOSE.deleted);
  }

  private leave(address: string): void {
    const session = this.sessions.get(address);
    if (session === undefined) return;
    this.sessions.delete(address);
    session.end();
    this.options.rooms.leave(session);
  }

  private fail(error: unknown): void {
    const { socket, onError } = this.options;
    if (isInvalid(error)) return socket.close(CLOSE.malformed, error.message);
    onError(error);
    socket.close(CLOSE.tryLater, "this node has failed to serve the document");
  }
}

/** Returns the bytes that start each message for an address. A y-websocket client's messages have none. */
function prefixOf(address: string): Uint8Array {
  return address === "" ? new Uint8Array(0) : addressOf(address);
}
