/**
 * A WebSocket connection with one document (y-websocket), or with several, each behind an address and opened by a
 * token (hocuspocus).
 */

import type { ClientSocket } from "@quorate/http/websocket";
import { MalformedInput, Reader, text, uint } from "@quorate/kernel";

import type { Access, Granted } from "./access.ts";
import type { Editing } from "../rooms/editing.ts";
import type { Rooms } from "../rooms/rooms.ts";
import { isInvalid, Session } from "../rooms/session.ts";
import { CLOSE } from "../wire/close-codes.ts";
import { addressOf, AUTH, authMessage, MESSAGE, QUERY_AWARENESS } from "../wire/messages.ts";
import { Pace } from "../wire/pace.ts";

export interface ConnectionOptions {
  readonly socket: ClientSocket;
  readonly rooms: Rooms;
  readonly editing: Editing;
  readonly access: Access;
  /** Resolves when this node has all edits that were stored before the call. Rejects if it cannot know. */
  readonly caughtUp: () => Promise<void>;
  /** Version of the editor's schema. */
  readonly schema: number;
  /** Messages in a second; see {@link Pace}. */
  readonly rate: number;
  readonly now: () => number;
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
  /** Runs while the client is not read because it sends too much. */
  private pausing: NodeJS.Timeout | undefined;
  private isBusy = false;
  private isClosed = false;
  private hasAnswered = true;

  constructor(options: ConnectionOptions) {
    this.options = options;
    this.pace = new Pace(options.rate);
    const { connection } = options.socket;
    // Binary messages arrive as a Buffer by default.
    connection.on("message", (data: Buffer) => {
      this.limit(data.length);
      this.onMessage(data);
    });
    connection.on("pong", () => (this.hasAnswered = true));
    connection.on("close", () => this.onClose());
  }

  /** Opens the document of a y-websocket client. */
  openOnly(name: string, token: string): void {
    this.run(async () => {
      const permission = await this.options.access(name, token);
      if (permission.type === "denied") {
        return this.options.socket.close(CLOSE.unauthorized, permission.reason);
      }
      await this.options.caughtUp();
      this.begin(name, "", permission);
    });
  }

  /** Called every few seconds. */
  tick(): void {
    const { socket } = this.options;
    const [session] = this.sessions.values();
    const permissions = [...this.sessions.values()].map(({ permission }) => permission);
    if (permissions.some(({ untilMs }) => Date.now() > untilMs)) {
      // A hocuspocus client connects again with a new token; that of a y-websocket client is part of its address.
      const code = this.sessions.has("") ? CLOSE.unauthorized : CLOSE.tryLater;
      return socket.close(code, "the token has expired");
    }
    if (performance.now() - socket.wroteMs <= QUIET_MS) return;
    if (session !== undefined) session.keepAlive();
    // To none of the documents: a client closes a connection without messages, and would send all again.
    else if (this.refused.size > 0) socket.send([QUERY_AWARENESS], addressOf(""));
  }

  /** Ends the connection if the client has not answered the last call of this. */
  ping(): void {
    const { connection } = this.options.socket;
    // The answer of a client that is not read is not received.
    if (this.pausing !== undefined) return;
    if (!this.hasAnswered) return connection.terminate();
    this.hasAnswered = false;
    connection.ping();
  }

  /** Stops reading for a while if the client sends more than it may. */
  private limit(bytes: number): void {
    const { socket, now } = this.options;
    const pauseMs = this.pace.count(bytes, now());
    if (pauseMs === 0 || this.pausing !== undefined) return;
    socket.hold();
    this.pausing = setTimeout(() => {
      this.pausing = undefined;
      socket.release();
    }, pauseMs);
  }

  private onMessage(data: Uint8Array): void {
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
    this.run(() => this.open(name, address, token));
  }

  private async open(name: string, address: string, token: string): Promise<void> {
    const { socket, access, caughtUp } = this.options;
    const prefix = addressOf(address);
    const permission = await access(name, token);
    if (permission.type === "denied") {
      this.ignore(address);
      return socket.send([authMessage(AUTH.denied, permission.reason)], prefix);
    }
    await caughtUp();
    const scope = permission.canWrite ? "read-write" : "readonly";
    socket.send([authMessage(AUTH.granted, scope)], prefix);
    this.begin(name, address, permission);
  }

  private begin(name: string, address: string, permission: Granted): void {
    const { socket, rooms, editing, schema, now } = this.options;
    if (this.isClosed) return;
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
      prefix: address === "" ? new Uint8Array(0) : addressOf(address),
      editing,
      permission,
      schema,
      now,
      onShown: (clients, isFirst) => rooms.tell(room, clients, isFirst),
      onAsked: (bytes) => this.limit(bytes / ASKED),
      onInvalid: (reason) => this.refuse(address, reason),
    });
    this.sessions.set(address, session);
    room.sessions.add(session);
    session.begin(isLate);
  }

  /**
   * Ends a session with a client that has sent what cannot be stored. The provider of hocuspocus ignores close codes: it
   * would connect again at once, and send the same.
   */
  private refuse(address: string, reason: string): void {
    const { socket } = this.options;
    if (address === "" || this.refused.size >= DOCUMENTS) {
      return socket.close(CLOSE.malformed, reason);
    }
    this.leave(address);
    this.refused.add(address);
    socket.send([authMessage(AUTH.denied, reason)], addressOf(address));
  }

  private leave(address: string): void {
    const session = this.sessions.get(address);
    if (session === undefined) return;
    this.sessions.delete(address);
    this.options.rooms.leave(session);
  }

  /** Lets later messages wait until `work` is done. */
  private run(work: () => Promise<void>): void {
    const { socket } = this.options;
    this.isBusy = true;
    socket.hold();
    work()
      .catch((error: unknown) => this.fail(error))
      .finally(() => {
        this.isBusy = false;
        const { waiting } = this;
        this.waiting = [];
        for (const data of waiting) this.onMessage(data);
        socket.release();
      });
  }

  private fail(error: unknown): void {
    const { socket, onError } = this.options;
    if (isInvalid(error)) return socket.close(CLOSE.malformed, error.message);
    if (error instanceof Unavailable) return socket.close(CLOSE.tryLater, error.message);
    onError(error);
    socket.close(CLOSE.tryLater, "this node has failed to serve the document");
  }

  private onClose(): void {
    this.isClosed = true;
    clearTimeout(this.pausing);
    this.waiting = [];
    for (const address of this.sessions.keys()) this.leave(address);
  }
}

/** This node cannot serve documents now. */
export class Unavailable extends Error {
  override readonly name = "Unavailable";
}
