/** A minimal WebSocket client for the lock service, written to use as little CPU time as possible. */

import net from "node:net";

import { HOST } from "../clusters.ts";

export interface LockAnswer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

const UPGRADE = [
  "GET /chubby HTTP/1.1",
  "Host: 127.0.0.1",
  "Connection: Upgrade",
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString("base64")}`,
];

export class LockClient {
  private readonly socket: net.Socket;
  /** Calls that are waiting for a response, keyed by call number. */
  private readonly pending = new Map<number, Pending>();
  private last = 0;
  private received: Buffer = Buffer.alloc(0);

  static async open(port: number): Promise<LockClient> {
    const socket = net.connect({ host: HOST, port, noDelay: true });
    socket.write(`${UPGRADE.join("\r\n")}\r\n\r\n`);
    const head = await new Promise<Buffer>((resolve, reject) => {
      socket.once("data", resolve).once("error", reject);
    });
    if (!head.includes(" 101 ")) throw new Error(`no WebSocket: ${head.toString("latin1")}`);
    return new LockClient(socket);
  }

  private constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on("data", (chunk) => this.onData(chunk));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      for (const { reject } of this.pending.values()) reject(new Error("the connection was closed"));
    });
  }

  /** Sends a call with this body, which is JSON, and resolves to the text of the answer. */
  send(name: string, body: string): Promise<Buffer> {
    const number = ++this.last;
    const payload = `[${number},"${name}",${body}]`;
    const size = payload.length < 126 ? [0x80 | payload.length] : [0xfe, payload.length >> 8, payload.length & 255];
    // Batch all requests of this event loop iteration into one write, as the benchmark's etcd client does.
    if (this.socket.writableCorked === 0) {
      this.socket.cork();
      setImmediate(() => this.socket.uncork());
    }
    // The frame's masking key is all zeros, so the payload can be sent unchanged.
    this.socket.write(`${String.fromCharCode(0x81, ...size, 0, 0, 0, 0)}${payload}`, "latin1");
    return new Promise((resolve, reject) => {
      this.pending.set(number, { resolve, reject });
    });
  }

  async ask(name: string, body: object): Promise<LockAnswer> {
    const answer = await this.send(name, JSON.stringify(body));
    const [, status, value] = JSON.parse(answer.toString()) as [number, number, LockAnswer["body"]];
    return { status, body: value };
  }

  close(): void {
    this.socket.destroy();
  }

  private onData(chunk: Buffer): void {
    let data = this.received.length === 0 ? chunk : Buffer.concat([this.received, chunk]);
    for (;;) {
      const isShort = data.length > 1 && data[1]! < 126;
      const start = isShort ? 2 : 4;
      if (data.length < start) break;
      const end = start + (isShort ? data[1]! : data.readUInt16BE(2));
      if (data.length < end) break;
      this.onAnswer(data.subarray(start, end));
      data = data.subarray(end);
    }
    this.received = data;
  }

  /** The answer is `[number,status,body]`. */
  private onAnswer(answer: Buffer): void {
    const number = Number(answer.toString("latin1", 1, answer.indexOf(",")));
    this.pending.get(number)?.resolve(answer);
    this.pending.delete(number);
  }
}

interface Pending {
  readonly resolve: (answer: Buffer) => void;
  readonly reject: (error: Error) => void;
}

/** Begins a session at the current master. `master` in the result is the index of the master's port in `ports`. */
export async function beginSession(
  ports: readonly number[],
): Promise<{ readonly client: LockClient; readonly session: string; readonly master: number }> {
  for (;;) {
    for (const [master, port] of ports.entries()) {
      const client = await LockClient.open(port);
      const { status, body } = await client.ask("begin", {});
      if (status === 200) return { client, session: String(body["session"]), master };
      client.close();
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
