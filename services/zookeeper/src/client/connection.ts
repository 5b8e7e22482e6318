/** A client's connection to one ZooKeeper server. Requests are pipelined, and the server answers them in order. */

import net from "node:net";
import tls from "node:tls";

import {
  type Attempt,
  checkServerIdentity,
  connectFault,
  FramedConnection,
  type Incoming,
  lengthPrefixed,
  parseAddress,
  resolver,
} from "@quorate/net";

import { NO_PASSWORD } from "../gateway/handshake.ts";
import { AUTH_XID, CLOSE, NOTIFICATION_XID, PING_XID, Read } from "../gateway/opcodes.ts";
import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import type { Operation } from "./requests.ts";

/** What a client needs to resume its session on another connection. */
export interface SessionKey {
  /** The 64-bit session id, as its high and low 32 bits. */
  readonly id: readonly [number, number];
  readonly password: string;
}

export interface ConnectionOptions {
  /** Gives up the attempt to connect when it aborts. */
  readonly signal?: AbortSignal;
  /** The session to resume. Default: a new one. */
  readonly session?: SessionKey | undefined;
  /** The session timeout: the session expires after this long without a connection. */
  readonly sessionMs: number;
  /** The latest zxid that the client has seen. A server that is behind it does not accept the client. */
  readonly lastZxid: number;
  /** Certificates as PEM, if the port uses TLS. */
  readonly tls?:
    | {
        readonly ca?: string | Buffer | undefined;
        readonly cert?: string | Buffer | undefined;
        readonly key?: string | Buffer | undefined;
      }
    | undefined;
  /** `USER:PASSWORD` for access control lists. */
  readonly login?: string | undefined;
  /** Timeout for connecting and for the handshake. */
  readonly timeoutMs: number;
  /** Called for each event of a watch. */
  readonly onEvent: (path: string, type: number) => void;
  readonly onClose: () => void;
}

export interface Reply {
  readonly zxid: number;
  /** 0 for success, or a negative error code, in which case the reply has no body. */
  readonly code: number;
  readonly body: JuteReader;
}

interface Waiting {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
  readonly isBackground: boolean;
}

/** Maximum size of a reply. It is large because a reply can list many nodes. */
const REPLY_BYTES = 256 << 20;
/** A pseudo xid for the handshake's reply, which has no header and so no real xid. */
const HANDSHAKE_XID = 0;

export class ClientConnection {
  isOpen = true;
  private readonly endpoint: string;
  private readonly options: ConnectionOptions;
  private readonly socket: net.Socket;
  private readonly framed: FramedConnection<Uint8Array>;
  /** Requests without a reply, by xid. */
  private readonly waiting = new Map<number, Waiting>();
  /** Number of pending requests that keep the process alive. */
  private awaited = 0;
  private xid = 0;

  /**
   * Connects to `host:port`. The `session` in the result is undefined if the session to resume has expired.
   * @throws Error if the server does not accept the client
   */
  static async open(
    endpoint: string,
    options: ConnectionOptions,
  ): Promise<{
    readonly connection: ClientConnection;
    readonly session: SessionKey | undefined;
    readonly sessionMs: number;
  }> {
    const attempt = resolver.attempt(parseAddress(endpoint)!);
    const connection = new ClientConnection(endpoint, attempt, options);
    const endLimit = attempt.limit(options.timeoutMs, (slowLookup) => {
      if (slowLookup !== undefined) connection.fail(slowLookup.message);
      connection.close();
    });
    const giveUp = (): void => connection.close();
    options.signal?.addEventListener("abort", giveUp);
    try {
      const { body } = await connection.handshake();
      body.int();
      const sessionMs = body.int();
      const id = [body.int(), body.int()] as const;
      const password = body.binary() ?? NO_PASSWORD;
      if (sessionMs === 0) return { connection, session: undefined, sessionMs };
      if (options.login !== undefined) await connection.logIn(options.login);
      return { connection, session: { id, password }, sessionMs };
    } catch (error) {
      attempt.fail();
      throw error;
    } finally {
      endLimit();
      options.signal?.removeEventListener("abort", giveUp);
    }
  }

  private constructor(endpoint: string, attempt: Attempt, options: ConnectionOptions) {
    this.endpoint = endpoint;
    this.options = options;
    const address = { ...parseAddress(endpoint)!, ...attempt.options, noDelay: true };
    this.socket =
      options.tls === undefined
        ? net.connect(address)
        : tls.connect({ ...options.tls, ...address, checkServerIdentity });
    this.socket.on("error", (error) => this.fail(error.message || connectFault(error)));
    const incoming: Incoming = { socket: this.socket, from: endpoint, handshakeDone: () => {} };
    this.framed = new FramedConnection<Uint8Array>(incoming, {
      decode: lengthPrefixed,
      frameBytes: REPLY_BYTES,
      onFrame: (bytes, done) => {
        // Copy the frame, because the next data overwrites its buffer.
        this.receive(new JuteReader(Uint8Array.from(bytes)));
        done();
      },
      onClose: () => this.fail("the server has closed the connection"),
    });
  }

  /**
   * Sends a request and resolves to its reply.
   * @param isBackground - Whether the process may exit before the reply arrives.
   * @throws Error if the connection closes first. It is then unknown whether the request was executed.
   */
  request(operation: Operation, isBackground: boolean = false): Promise<Reply> {
    // An xid has 32 bits, and those below 1 have special meanings, so the count starts again after the highest.
    this.xid = (this.xid % (2 ** 31 - 1)) + 1;
    return this.send(this.xid, operation, isBackground);
  }

  /** Keeps the session alive. Only one ping may be pending. */
  async ping(): Promise<void> {
    await this.send(PING_XID, { op: Read.ping, record: new Uint8Array(0) }, true);
  }

  /** Closes the session, which deletes its ephemeral nodes. */
  async endSession(): Promise<void> {
    await this.request({ op: CLOSE, record: new Uint8Array(0) });
    this.close();
  }

  close(): void {
    this.fail("the connection was closed");
    this.framed.destroy();
  }

  private handshake(): Promise<Reply> {
    const { session, sessionMs, lastZxid } = this.options;
    const { id: [high, low] = [0, 0], password = NO_PASSWORD } = session ?? {};
    return this.post(HANDSHAKE_XID, false, (out) => {
      out.int(0);
      out.long(lastZxid);
      out.int(sessionMs);
      out.int(high);
      out.int(low);
      out.binary(password);
      out.boolean(false);
    });
  }

  private async logIn(login: string): Promise<void> {
    const out = new JuteWriter();
    out.int(0);
    out.text("digest");
    out.text(login);
    await this.send(AUTH_XID, { op: Read.auth, record: out.take() }, false);
  }

  private send(xid: number, { op, record }: Operation, isBackground: boolean): Promise<Reply> {
    return this.post(xid, isBackground, (out) => {
      out.int(xid);
      out.int(op);
      out.raw(record);
    });
  }

  private post(xid: number, isBackground: boolean, write: (out: JuteWriter) => void): Promise<Reply> {
    if (!this.isOpen) return Promise.reject(new Error(`${this.endpoint}: the connection is closed`));
    const out = new JuteWriter();
    const start = out.beginPacket();
    write(out);
    out.endPacket(start);
    this.framed.send(out.take());
    return new Promise((resolve, reject) => {
      this.waiting.set(xid, { resolve, reject, isBackground });
      this.awaited += isBackground ? 0 : 1;
      if (this.awaited > 0) this.socket.ref();
    });
  }

  private receive(body: JuteReader): void {
    if (this.waiting.has(HANDSHAKE_XID)) return this.settle(HANDSHAKE_XID, 0, 0, body);
    const xid = body.int();
    const zxid = body.long();
    const code = body.int();
    if (xid !== NOTIFICATION_XID) return this.settle(xid, zxid, code, body);
    const type = body.int();
    // Skip the event's connection state, which is always the same.
    body.int();
    this.options.onEvent(body.text(), type);
  }

  private settle(xid: number, zxid: number, code: number, body: JuteReader): void {
    const waiting = this.waiting.get(xid);
    if (waiting === undefined) return;
    this.waiting.delete(xid);
    this.awaited -= waiting.isBackground ? 0 : 1;
    if (this.awaited === 0) this.socket.unref();
    waiting.resolve({ zxid, code, body });
  }

  private fail(reason: string): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    const error = new Error(`${this.endpoint}: ${reason}`);
    for (const { reject } of this.waiting.values()) reject(error);
    this.waiting.clear();
    this.options.onClose();
  }
}
