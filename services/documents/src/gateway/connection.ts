/**
 * A WebSocket connection with one document (y-websocket), or with several, each behind an address and opened by a
 * token (hocuspocus).
 */

import { MalformedInput, Reader, text, uint } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { Granted, Permission } from "./access.ts";
import type { StoreCalls } from "./store-calls.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Rooms } from "../rooms/rooms.ts";
import { isInvalid, Session } from "../rooms/session.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { addressOf, AUTH, authMessage, MESSAGE, QUERY_AWARENESS } from "../wire/messages.ts";
import { Pace } from "../wire/pace.ts";

export interface ConnectionOptions {
  readonly socket: Channel;
  readonly rooms: Rooms;
  readonly editing: Editing;
  readonly calls: StoreCalls;
  /** Checks a token, and calls one of the two functions. */
  readonly authorize: (
    name: string,
    token: string,
    reply: (permission: Permission) => void,
    fail: (error: unknown) => void,
  ) => void;
  /** Version of the editor's schema. */
  readonly schema: number;
  /** Messages in a second; see {@link Pace}. */
  readonly rate: number;
  readonly clock: Clock;
  readonly onError: (error: unknown) => void;
}

const NAME_UNITS = 500;
/** Documents that a connection may have open. */
const DOCUMENTS = 1000;
/** Encoding a part of a document costs as much as receiving a message with this fraction of its size. */
const ASKED = 16;
/** Time without a message after which a client gets an empty one. */
const QUIET_MS = 20_000;

/** What is wrong with the name of a document; "" if nothing is. */
export function nameFault(name: string): string {
  // oxlint-disable-next-line no-control-regex -- names with these characters are refused
  const isValid = name !== "" && name.length <= NAME_UNITS && !/[\u0000-\u001f\u007f]/.test(name);
  return isValid
    ? ""
    : `a document's name has 1 to ${NAME_UNITS} characters, none of them control characters`;
}

export class Connection {
  private readonly options: ConnectionOptions;
  /** By address: "" for y-websocket. */
  private readonly sessions = new Map<string, Session>();
  /** Addresses of which messages are ignored, since their token or an edit was refused. */
  private readonly refused = new Set<string>();
  /** Messages that arrived while an earlier one is handled. */
  private waiting: Uint8Array[] = [];
  private readonly pace: Pace;
  /** Set while the client is not read because it sends too much. */
  private cancelPause: (() => void) | undefined;
  private isBusy = false;

  constructor(options: ConnectionOptions) {
    this.options = options;
    this.pace = new Pace(options.rate);
  }

  /** Opens the document of a y-websocket client. */
  openOnly(name: string, token: string): void {
    this.open(name, "", token);
  }

  onMessage(data: Uint8Array): void {
    this.limit(data.length);
    this.dispatch(data);
  }

  onClose(): void {
    this.cancelPause?.();
    this.waiting = [];
    for (const address of this.sessions.keys()) this.leave(address);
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
    const pauseMs = this.pace.count(bytes, clock.now());
    if (pauseMs === 0 || this.cancelPause !== undefined) return;
    socket.hold();
    this.cancelPause = clock.after(pauseMs, () => {
      this.cancelPause = undefined;
      socket.release();
    });
  }

  private dispatch(data: Uint8Array): void {
    if (!this.options.socket.isOpen) return;
    if (this.isBusy) this.waiting.push(data);
    else this.handle(data);
  }

  private handle(data: Uint8Array): void {
    try {
      const reader = new Reader(data);
      const only = this.sessions.get("");
      if (only !== undefined) return only.receive(reader);
      const address = text.read(reader);
      const session = this.sessions.get(address);
      const type = data[reader.offset];
      if (type === MESSAGE.auth) this.onAuth(address, reader);
      else if (type === MESSAGE.close) {
        this.refused.delete(address);
        this.leave(address);
      } else if (session === undefined) this.ignore(address);
      else session.receive(reader);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Remembers that a message was ignored, of a client without permission: so the number is limited. */
  private ignore(address: string): void {
    if (this.refused.size >= DOCUMENTS) {
      throw new MalformedInput(
        `messages for more than ${DOCUMENTS} documents without a valid token`,
      );
    }
    this.refused.add(address);
  }

  private onAuth(address: string, reader: Reader): void {
    uint.read(reader);
    if (uint.read(reader) !== AUTH.token)
      throw new MalformedInput("an authentication without a token");
    const token = text.read(reader);
    // Several copies of a document on one connection have the name and an id as their address.
    const [name = ""] = address.split("\0", 1);
    const fault = nameFault(name);
    if (fault !== "") throw new MalformedInput(fault);
    if (this.sessions.size >= DOCUMENTS) {
      throw new MalformedInput(`a connection has at most ${DOCUMENTS} documents`);
    }
    this.open(name, address, token);
  }

  /** Checks a token, and lets this node catch up with the log. Later messages wait meanwhile. */
  private open(name: string, address: string, token: string): void {
    const { socket, authorize, calls } = this.options;
    this.isBusy = true;
    socket.hold();
    const onPermission = (permission: Permission): void => {
      if (permission.type === "denied") {
        return this.resumeAfter(() => this.refuse(address, permission.reason, CLOSE.unauthorized));
      }
      calls.catchUp((isCurrent) => {
        this.resumeAfter(() => {
          if (isCurrent) this.begin(name, address, permission);
          else socket.close(CLOSE.tryLater, "this node does not reach a majority");
        });
      });
    };
    authorize(name, token, onPermission, (error) => this.resumeAfter(() => this.fail(error)));
  }

  /** Runs the last step of {@link open}, and handles the messages that have waited. */
  private resumeAfter(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.fail(error);
    }
    this.isBusy = false;
    for (const data of this.waiting.splice(0)) this.dispatch(data);
    this.options.socket.release();
  }

  private begin(name: string, address: string, permission: Granted): void {
    const { socket, rooms, editing, schema, clock } = this.options;
    if (!socket.isOpen) return;
    const prefix = address === "" ? new Uint8Array(0) : addressOf(address);
    const scope = permission.canWrite ? "read-write" : "readonly";
    if (address !== "") socket.send([authMessage(AUTH.granted, scope)], prefix);
    const isLate = this.refused.delete(address);
    const known = this.sessions.get(address);
    if (known !== undefined) {
      // The client has renewed its token. A new session would lack the edits that wait for the next write.
      known.permission = permission;
      return;
    }
    const room = rooms.open(name);
    const session = new Session({
      room,
      socket,
      address,
      prefix,
      editing,
      permission,
      schema,
      clock,
      onShown: (clients, isFirst) => rooms.tell(room, clients, isFirst),
      onAsked: (bytes) => this.limit(bytes / ASKED),
      onInvalid: (reason) => this.refuse(address, reason, CLOSE.malformed),
    });
    this.sessions.set(address, session);
    room.sessions.add(session);
    session.begin(isLate);
  }

  /**
   * Ends a session because of its token, or an edit that cannot be stored. The provider of hocuspocus ignores close codes: it
   * would connect again at once, and send the same.
   */
  private refuse(address: string, reason: string, code: number): void {
    const { socket } = this.options;
    this.leave(address);
    if (address === "" || this.refused.size >= DOCUMENTS) return socket.close(code, reason);
    this.refused.add(address);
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
