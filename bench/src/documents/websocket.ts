/** A minimal WebSocket client (RFC 6455). A library's overhead would distort the benchmark's results. */

import net from "node:net";

const BINARY = 2;
const CLOSE = 8;
const PING = 9;
const PONG = 10;
const FINAL = 0x80;
/** The masking key of all frames. It only has to be nonzero, so that servers do the work of unmasking. */
const MASK = Buffer.of(1, 2, 3, 4);
const HEAD_END = "\r\n\r\n";

export class WebSocketClient {
  /** Resolves when the server has accepted the connection. */
  readonly opened: Promise<void>;
  private readonly socket: net.Socket;
  private readonly onMessage: (message: Buffer) => void;
  /** Bytes of an incomplete frame. */
  private rest: Buffer = Buffer.alloc(0);
  private accept = (): void => {};
  private isOpen = false;

  /** @param url - `ws://HOST:PORT/PATH`. */
  constructor(url: string, onMessage: (message: Buffer) => void) {
    const { hostname, port, pathname, host } = new URL(url);
    this.onMessage = onMessage;
    this.socket = net.connect(Number(port), hostname);
    this.socket.setNoDelay();
    this.opened = new Promise((resolve, reject) => {
      this.accept = resolve;
      this.socket.once("error", reject);
    });
    this.socket.on("data", (data: Buffer) => this.receive(data));
    const headers = [
      `GET ${pathname} HTTP/1.1`,
      `Host: ${host}`,
      "Connection: Upgrade",
      "Upgrade: websocket",
      "Sec-WebSocket-Version: 13",
      `Sec-WebSocket-Key: ${Buffer.alloc(16).toString("base64")}`,
    ];
    this.socket.write(headers.join("\r\n") + HEAD_END);
  }

  send(message: Uint8Array, kind: number = BINARY): void {
    const { length } = message;
    const isShort = length < 126;
    const start = isShort ? 2 : 10;
    const frame = Buffer.allocUnsafe(start + MASK.length + length);
    frame[0] = FINAL | kind;
    frame[1] = 0x80 | (isShort ? length : 127);
    if (!isShort) frame.writeBigUInt64BE(BigInt(length), 2);
    frame.set(MASK, start);
    const at = start + MASK.length;
    for (let i = 0; i < length; i++) frame[at + i] = message[i]! ^ MASK[i & 3]!;
    this.socket.write(frame);
  }

  close(): void {
    this.socket.destroy();
  }

  private receive(data: Buffer): void {
    let left = this.rest.length === 0 ? data : Buffer.concat([this.rest, data]);
    if (!this.isOpen) {
      const end = left.indexOf(HEAD_END);
      if (end < 0) return void (this.rest = left);
      const status = left.toString("latin1", 0, left.indexOf("\r\n"));
      if (!status.includes(" 101 ")) throw new Error(`the server has answered ${status}`);
      this.isOpen = true;
      this.accept();
      left = left.subarray(end + HEAD_END.length);
    }
    for (let size = frameBytes(left); size <= left.length; size = frameBytes(left)) {
      this.take(left[0]! & 0x0f, left.subarray(headBytes(left), size));
      left = left.subarray(size);
    }
    this.rest = left;
  }

  private take(kind: number, payload: Buffer): void {
    if (kind === BINARY) this.onMessage(payload);
    else if (kind === PING) this.send(payload, PONG);
    else if (kind === CLOSE) {
      throw new Error(`the server has closed the connection: ${payload.toString("utf8", 2)}`);
    }
  }
}

function headBytes(frame: Buffer): number {
  const length = frame[1]!;
  return length < 126 ? 2 : length === 126 ? 4 : 10;
}

/** Size of the first frame; Infinity if its length is not complete. */
function frameBytes(data: Buffer): number {
  if (data.length < 2 || data.length < headBytes(data)) return Infinity;
  const length = data[1]!;
  if (length < 126) return 2 + length;
  return length === 126 ? 4 + data.readUInt16BE(2) : 10 + Number(data.readBigUInt64BE(2));
}
