/**
 * A minimal ZooKeeper client: the protocol's packets, and a session that sends them. It uses no client library, so that
 * a library's overhead is not measured.
 */

import net from "node:net";
import { setTimeout as pause } from "node:timers/promises";

const Op = { create: 1, getData: 4, setData: 5, multi: 14 } as const;
/** Offset of the error code in a reply, after the length, the xid and the zxid. */
const CODE_AT = 16;
const NOTIFICATION_XID = -1;
const SESSION_MS = 30_000;
/** Apache ZooKeeper may neither answer nor close a connection that it has accepted while it was starting. */
const HANDSHAKE_MS = 10_000;
const RETRY_MS = 5;
/** How long a server may take to start, or to find a new leader. */
const SERVER_WAIT_MS = 120_000;
const OPEN_ACL = Buffer.concat([int(1), int(31), text("world"), text("anyone")]);

export function create(path: string, dataBytes: number): Buffer {
  return packet(Op.create, creation(path, dataBytes));
}

/** Creates nodes in one transaction. */
export function createAll(paths: readonly string[], dataBytes: number): Buffer {
  const parts = paths.flatMap((path) => [multiHeader(Op.create), creation(path, dataBytes)]);
  return packet(Op.multi, ...parts, multiHeader(-1));
}

export function getData(path: string, watch: boolean): Buffer {
  return packet(Op.getData, text(path), Buffer.from([watch ? 1 : 0]));
}

export function setData(path: string, dataBytes: number): Buffer {
  return packet(Op.setData, text(path), bytes(dataBytes), int(-1));
}

/** The code of the reply that begins at `at`. */
export function codeAt(data: Buffer, at: number): number {
  return data.readInt32BE(at + CODE_AT);
}

/** Splits a byte stream into packets. The caller may reuse a chunk's memory once {@link push} has returned. */
export class PacketReader {
  private left: Buffer = Buffer.alloc(0);

  /** Calls `onPacket` for each complete packet, with the offset of the packet's length prefix. */
  push(chunk: Buffer, onPacket: (data: Buffer, at: number) => void): void {
    const data = this.left.length === 0 ? chunk : Buffer.concat([this.left, chunk]);
    let at = 0;
    while (data.length - at >= 4) {
      const end = at + 4 + data.readInt32BE(at);
      if (data.length < end) break;
      onPacket(data, at);
      at = end;
    }
    if (at < data.length || this.left.length > 0) this.left = Buffer.from(data.subarray(at));
  }
}

/** The error of a call whose connection has ended. A write may have been executed all the same. */
export class ConnectionLost extends Error {}

interface Call {
  readonly onReply: (data: Buffer, at: number) => void;
  readonly reject: (error: ConnectionLost) => void;
}

/** A connection with a session. Its calls reject with {@link ConnectionLost} once the connection has ended. */
export class ZooKeeperSession {
  /** Called for each event of a watch. */
  onEvent: () => void = () => {};
  readonly socket: net.Socket;
  /** If set, this callback receives the incoming bytes, and the session does not parse them. */
  onChunk: ((chunk: Buffer) => void) | undefined;
  private readonly packets = new PacketReader();
  private readonly waiting: Call[] = [];
  private lost: ConnectionLost | undefined;
  private isOpen = false;

  /**
   * @param bufferBytes - The most that is read at once.
   * @throws ConnectionLost if the server does not open a session.
   */
  static async open(host: string, port: number, bufferBytes = 4096): Promise<ZooKeeperSession> {
    const session = new ZooKeeperSession(host, port, bufferBytes);
    const handshake = Buffer.alloc(45);
    handshake.writeInt32BE(SESSION_MS, 12);
    handshake.writeInt32BE(16, 24);
    const timer = setTimeout(() => session.socket.destroy(new Error("no answer")), HANDSHAKE_MS);
    await session.call(framed(handshake)).finally(() => clearTimeout(timer));
    session.isOpen = true;
    return session;
  }

  /**
   * Opens a session and makes a first call, and repeats both until the server answers, whatever its answer is.
   * @throws ConnectionLost after two minutes.
   */
  static async openWith(request: Buffer, host: string, port: number, bufferBytes?: number): Promise<ZooKeeperSession> {
    for (const deadline = performance.now() + SERVER_WAIT_MS; ; await pause(RETRY_MS)) {
      try {
        const session = await ZooKeeperSession.open(host, port, bufferBytes);
        await session.call(request);
        return session;
      } catch (error) {
        if (performance.now() > deadline) throw error;
      }
    }
  }

  private constructor(host: string, port: number, bufferBytes: number) {
    // Read into one reused buffer, which is much cheaper than a stream.
    const callback = (length: number, buffer: Uint8Array): boolean => {
      this.onData((buffer as Buffer).subarray(0, length));
      return true;
    };
    const onread = { buffer: Buffer.allocUnsafeSlow(bufferBytes), callback };
    this.socket = net.connect({ host, port, noDelay: true, onread });
    const fail = (cause?: Error): void => {
      this.lost ??= new ConnectionLost(`the connection to ${host}:${port} has ended`, { cause });
      for (const { reject } of this.waiting.splice(0)) reject(this.lost);
    };
    this.socket.on("error", fail).on("close", () => fail());
  }

  /** Resolves to the code of the reply. */
  call(request: Buffer): Promise<number> {
    if (this.lost !== undefined) return Promise.reject(this.lost);
    this.socket.write(request);
    return new Promise((resolve, reject) => {
      this.waiting.push({ onReply: (data, at) => resolve(this.isOpen ? codeAt(data, at) : 0), reject });
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private onData(chunk: Buffer): void {
    if (this.onChunk !== undefined) return this.onChunk(chunk);
    this.packets.push(chunk, (data, at) => {
      if (this.isOpen && data.readInt32BE(at + 4) === NOTIFICATION_XID) this.onEvent();
      else this.waiting.shift()?.onReply(data, at);
    });
  }
}

function creation(path: string, dataBytes: number): Buffer {
  return Buffer.concat([text(path), bytes(dataBytes), OPEN_ACL, int(0)]);
}

/**
 * Encodes the header that precedes each operation in a `multi` transaction. A header with type -1 ends the transaction.
 */
function multiHeader(type: number): Buffer {
  return Buffer.concat([int(type), Buffer.from([type < 0 ? 1 : 0]), int(-1)]);
}

function packet(type: number, ...parts: readonly Buffer[]): Buffer {
  return framed(Buffer.concat([int(1), int(type), ...parts]));
}

function framed(body: Buffer): Buffer {
  return Buffer.concat([int(body.length), body]);
}

/** Encodes a 32-bit big-endian integer. */
export function int(value: number): Buffer {
  const buffer = Buffer.alloc(4);
  buffer.writeInt32BE(value);
  return buffer;
}

function text(value: string): Buffer {
  return Buffer.concat([int(value.length), Buffer.from(value)]);
}

function bytes(length: number): Buffer {
  return Buffer.concat([int(length), Buffer.alloc(length, 120)]);
}
