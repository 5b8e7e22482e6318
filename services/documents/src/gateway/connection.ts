/**
 * A WebSocket connection with one document (y-websocket), or with several, each behind an address and opened by a
 * token (hocuspocus).
 */

import { MalformedInput, Reader, text, uint } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { Credentials, Granted } from "./access.ts";
import type { Admission, Admitted } from "./admission.ts";
import { Inbox } from "./inbox.ts";
import { retryMs } from "../hooks/hook-calls.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Rooms } from "../rooms/rooms.ts";
import { isInvalid, Session } from "../rooms/session.ts";
import { EarlyMessages } from "../rooms/stateless.ts";
import type { Revocations } from "../state/revocations.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { addressOf, AUTH, authMessage, MESSAGE, QUERY_AWARENESS } from "../wire/messages.ts";
import { Pace } from "../wire/pace.ts";

/** What a client states when it connects. */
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
  readonly admission: Admission;
  /** Messages in a second; see {@link Pace}. */
  readonly rate: number;
  readonly clock: Clock;
  readonly onStateless: (session: Session, payload: string) => void;
  readonly onError: (error: unknown) => void;
}

const NAME_UNITS = 500;
const ADDRESS_UNITS = 2 * NAME_UNITS;
/** Documents that a connection may have open. */
const DOCUMENTS = 100_000;
/** Documents of a connection that are being opened at the same time. */
const OPENINGS = 64;
/** Memory for the addresses of a connection that have no valid token, and for each besides its characters. */
const REFUSED_BYTES = 2 << 20;
const ADDRESS_BYTES = 64;
/** Delay before a client is disconnected because a hook has failed: it connects again at once. */
const FAILED_MS = 1000;
/** Failures of a hook after which that happens to a connection without open documents. */
const ATTEMPTS = 4;
/** Encoding a part of a document costs as much as receiving a message with this fraction of its size. */
const SYNC_STEP2_COST_DIVISOR = 16;
/** Time without a message after which a client gets an empty one. */
const QUIET_MS = 20_000;

/** What is wrong with the name of a document; "" if nothing is. */
export function nameFault(name: string): string {
  // oxlint-disable-next-line no-control-regex -- names with these characters are refused
  const isValid = name !== "" && name.length <= NAME_UNITS && !/[\u0000-\u001f\u007f]/.test(name);
  return isValid
    ? ""
    : `a document's name must have 1 to ${NAME_UNITS} characters, none of them control characters`;
}

export class Connection {
  private readonly options: ConnectionOptions;
  /** By address: "" for y-websocket. */
  private readonly sessions = new Map<string, Session>();
  /** Addresses of which messages are ignored, since their token or an edit was refused. */
  private readonly refused = new Set<string>();
  private refusedBytes = 0;
  private readonly early = new EarlyMessages();
  private readonly inbox: Inbox;
  /** The functions that cancel the timers of addresses that are opened again. */
  private readonly retries = new Map<string, () => void>();
  private readonly pace: Pace;
  /** Set while the client is not read because it sends too much. */
  private cancelPause: (() => void) | undefined;

  constructor(options: ConnectionOptions) {
    const { socket, only } = options;
    this.options = options;
    this.pace = new Pace(options.rate);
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

  /** Closes the connection if its user was revoked. The client connects again, and the application decides anew. */
  checkRevoked(revocations: Revocations): void {
    for (const { permission } of this.sessions.values()) {
      if (!revocations.isRevoked(permission.author)) continue;
      return this.options.socket.close(CLOSE.tryLater, "the access was revoked");
    }
  }

  /** Called every few seconds. */
  tick(): void {
    const { socket, clock } = this.options;
    for (const each of this.sessions.values()) if (!each.checkToken()) return;
    if (clock.now() - socket.wroteMs <= QUIET_MS) return;
    const [session] = this.sessions.values();
    if (session !== undefined) session.keepAlive();
    // To none of the documents: a client closes a connection without messages, and would send all again.
    else if (this.refused.size > 0) socket.send([QUERY_AWARENESS], addressOf(""));
  }

  /** Stops reading for a while if the client sends more than it may. */
  private limit(bytes: number): void {
    const { socket, clock } = this.options;
    const pauseMs = this.pace.count(bytes, clock.now(), this.sessions.size);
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
      if (only !== undefined) return this.sessions.get("")?.receive(reader);
      const address = text.read(reader);
      if (address.length > ADDRESS_UNITS) throw new MalformedInput(nameFault(address));
      if (this.inbox.defer(address, data)) return;
      const session = this.sessions.get(address);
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

  /** Remembers that a message was ignored, of a client without permission: so the memory is limited. */
  private ignore(address: string): void {
    if (this.refused.has(address)) return;
    this.refused.add(address);
    this.refusedBytes += ADDRESS_BYTES + address.length;
    if (this.refusedBytes <= REFUSED_BYTES) return;
    this.options.socket.close(CLOSE.malformed, "too many documents without a valid token");
  }

  /** Returns whether messages of the address were ignored. */
  private forget(address: string): boolean {
    const wasRefused = this.refused.delete(address);
    if (wasRefused) this.refusedBytes -= ADDRESS_BYTES + address.length;
    return wasRefused;
  }

  private onAuth(address: string, reader: Reader): void {
    uint.read(reader);
    if (uint.read(reader) !== AUTH.token)
      throw new MalformedInput("the authentication message has no token");
    const token = text.read(reader);
    // Several copies of a document on one connection have the name and an id as their address.
    const [name = ""] = address.split("\0", 1);
    const fault = nameFault(name);
    if (fault !== "") throw new MalformedInput(fault);
    if (this.sessions.size < DOCUMENTS || this.sessions.has(address))
      this.open(name, address, token);
    else
      this.refuse(
        address,
        `a connection can have at most ${DOCUMENTS} open documents`,
        CLOSE.malformed,
      );
  }

  /** Later messages of the address wait until the client is admitted or refused. */
  private open(name: string, address: string, token: string): void {
    const { socket, admission, headers, parameters, clock } = this.options;
    let failures = 0;
    const attempt = (): void => admission.admit(name, { token, headers, parameters }, onAdmitted);
    const onAdmitted = (admitted: Admitted): void => {
      // Also a socket that is closing must be read again.
      if (!socket.isOpen) return this.inbox.resume(address);
      if (admitted.type === "failed") {
        const giveUp = (): void => onAdmitted({ ...admitted, type: "unavailable" });
        const cancel = this.mayRetry(address, ++failures)
          ? clock.after(retryMs(failures), attempt)
          : clock.after(FAILED_MS, giveUp);
        return void this.retries.set(address, cancel);
      }
      this.retries.delete(address);
      try {
        if (admitted.type === "granted") this.begin(name, address, admitted);
        else if (admitted.type === "denied")
          this.refuse(address, admitted.reason, CLOSE.unauthorized);
        else socket.close(CLOSE.tryLater, admitted.reason);
      } catch (error) {
        this.fail(error);
      }
      this.inbox.resume(address);
    };
    this.inbox.pause(address);
    attempt();
  }

  /** Whether a hook is called again on this connection. Otherwise the client connects again, with its current token. */
  private mayRetry(address: string, failures: number): boolean {
    // All other messages would wait, or the session would go on reading with its earlier token.
    if (this.inbox.isFull || this.sessions.has(address)) return false;
    // The open documents of a connection are not interrupted.
    return failures < ATTEMPTS || this.sessions.size > 0;
  }

  private begin(name: string, address: string, permission: Granted): void {
    const { socket, rooms, editing, schema, clock } = this.options;
    const prefix = address === "" ? new Uint8Array(0) : addressOf(address);
    const scope = permission.canWrite ? "read-write" : "readonly";
    if (address !== "") socket.send([authMessage(AUTH.granted, scope)], prefix);
    const isLate = this.forget(address);
    const known = this.sessions.get(address);
    if (known !== undefined) {
      // The client has renewed its token. A new session would lack the edits that wait for the next write.
      known.permission = permission;
      return;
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
      onShown: (clients, isFirst) => rooms.tell(room, clients, isFirst),
      onStateless: (payload) => this.options.onStateless(session, payload),
      onSyncStep2Sent: (bytes) => this.limit(bytes / SYNC_STEP2_COST_DIVISOR),
      onInvalid: (reason) => this.refuse(address, reason, CLOSE.malformed),
    });
    this.sessions.set(address, session);
    room.sessions.add(session);
    session.begin(isLate);
    for (const message of this.early.take(address)) session.receive(new Reader(message));
  }

  /**
   * Ends a session because of its token, or an edit that cannot be stored. The provider of hocuspocus ignores close codes: it
   * would connect again at once, and send the same.
   */
  private refuse(address: string, reason: string, code: number): void {
    const { socket } = this.options;
    this.leave(address);
    if (address === "") return socket.close(code, reason);
    this.ignore(address);
    socket.send([authMessage(AUTH.denied, reason)], addressOf(address));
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
