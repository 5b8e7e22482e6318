/** A server in a group of one member, and clients that send raw packets. */

import net from "node:net";
import type { TestContext } from "node:test";

import { TestGroup } from "@quorate/host/testing";

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import type { StoreResult } from "../state/results.ts";
import { readSessionId, type SessionId, writeSessionId } from "../state/session-id.ts";
import { ZooKeeperStore } from "../state/store.ts";
import { type ServerSettings, serverSettings } from "./server-settings.ts";
import { ZooKeeperServer } from "./server.ts";

export interface Served {
  readonly server: ZooKeeperServer;
  readonly store: ZooKeeperStore;
  readonly group: TestGroup<StoreResult>;
  readonly port: number;
}

export async function serve(t: TestContext, settings: Partial<ServerSettings> = {}): Promise<Served> {
  const store = new ZooKeeperStore();
  const group = await TestGroup.start(t, store);
  const server = new ZooKeeperServer(group.group, store, { ...serverSettings("n1"), ...settings });
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  group.settle();
  return { server, store, group, port };
}

/** A test context, or any other object that runs cleanup functions when it ends. */
export interface Scope {
  after(close: () => void): void;
}

export interface Reply {
  readonly xid: number;
  readonly zxid: number;
  readonly code: number;
  readonly body: JuteReader;
}

export interface Handshake {
  readonly host?: string;
  readonly session?: SessionId;
  readonly password?: string;
  readonly timeoutMs?: number;
  readonly lastZxid?: number;
  readonly readOnly?: boolean;
  /** A connection to use, such as one with TLS. */
  readonly socket?: net.Socket;
}

/** The server closed the connection before it replied. Whether it executed the request is unknown. */
export class ConnectionClosed extends Error {}

/** A connection that stores all received packets, in order. */
export class RawClient {
  session: SessionId = 0;
  password = "";
  timeoutMs = 0;
  isReadOnly = false;
  /** Resolves when the server has closed the connection. */
  readonly closed: Promise<void>;
  isClosed = false;
  private readonly socket: net.Socket;
  private received: Buffer = Buffer.alloc(0);
  private readonly packets: Buffer[] = [];
  /** Calls that wait for a packet, or for the end of the connection. */
  private readonly waiting: (() => void)[] = [];
  private xid = 0;

  constructor(t: Scope, port: number, host: string = "127.0.0.1", socket: net.Socket = net.connect(port, host)) {
    this.socket = socket;
    this.socket.on("error", () => {});
    this.closed = new Promise((resolve) => {
      this.socket.once("close", () => {
        this.isClosed = true;
        this.wake();
        resolve();
      });
    });
    this.socket.on("data", (chunk: Buffer) => this.onData(chunk));
    t.after(() => this.socket.destroy());
  }

  /**
   * Connects and performs the handshake.
   * @throws ConnectionClosed if the server refuses the client, for example while it has no leader
   */
  static async connect(t: Scope, port: number, options: Handshake = {}): Promise<RawClient> {
    const client = new RawClient(t, port, options.host, options.socket);
    client.send((out) => writeHandshake(out, options));
    const reply = new JuteReader(await client.next());
    reply.int();
    client.timeoutMs = reply.int();
    client.session = readSessionId(reply);
    client.password = reply.binary() ?? "";
    client.isReadOnly = reply.boolean();
    return client;
  }

  /** Sends bytes as they are. */
  raw(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }

  send(write: (out: JuteWriter) => void): void {
    const out = new JuteWriter();
    const start = out.beginPacket();
    write(out);
    out.endPacket(start);
    this.socket.write(Uint8Array.from(out.take()));
  }

  /** Sends a request without waiting. Returns its xid. */
  begin(type: number, record: Uint8Array | ((out: JuteWriter) => void), xid?: number): number {
    const number = xid ?? ++this.xid;
    this.send((out) => {
      out.int(number);
      out.int(type);
      if (record instanceof Uint8Array) out.raw(record);
      else record(out);
    });
    return number;
  }

  /**
   * The next reply or notification.
   * @throws ConnectionClosed
   */
  async reply(): Promise<Reply> {
    const body = new JuteReader(await this.next());
    return { xid: body.int(), zxid: body.long(), code: body.int(), body };
  }

  async request(type: number, record: Uint8Array | ((out: JuteWriter) => void)): Promise<Reply> {
    this.begin(type, record);
    return this.reply();
  }

  /** Stops reading. */
  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  end(): void {
    this.socket.destroy();
  }

  private async next(): Promise<Buffer> {
    while (this.packets.length === 0) {
      if (this.isClosed) throw new ConnectionClosed("the connection was closed");
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    }
    return this.packets.shift()!;
  }

  private onData(chunk: Buffer): void {
    this.received = Buffer.concat([this.received, chunk]);
    while (this.received.length >= 4) {
      const end = 4 + this.received.readInt32BE(0);
      if (this.received.length < end) break;
      this.packets.push(this.received.subarray(4, end));
      this.received = this.received.subarray(end);
    }
    this.wake();
  }

  private wake(): void {
    for (const resolve of this.waiting.splice(0)) resolve();
  }
}

export function writeHandshake(out: JuteWriter, options: Handshake = {}): void {
  const { session = 0, password = "\0".repeat(16), timeoutMs = 10_000, lastZxid = 0 } = options;
  out.int(0);
  out.long(lastZxid);
  out.int(timeoutMs);
  writeSessionId(out, session);
  out.binary(password);
  out.boolean(options.readOnly ?? false);
}
