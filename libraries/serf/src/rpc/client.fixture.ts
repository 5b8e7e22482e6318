/** A client of the RPC protocol. */

import net from "node:net";

import { Reader, Writer } from "@quorate/kernel";

import { decodeAny, encodeAny } from "./any.fixture.ts";
import { ValueScanner } from "../msgpack/index.ts";

export class RpcClient {
  private readonly socket: net.Socket;
  private readonly received = new Writer();
  private readonly values: unknown[] = [];
  private waiting: (() => void) | undefined;
  private scanner = new ValueScanner(0);
  ended = false;

  private constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on("data", (piece: Buffer) => this.onData(piece));
    socket.on("error", () => {});
    socket.on("close", () => {
      this.ended = true;
      this.waiting?.();
    });
  }

  static async connect(port: number): Promise<RpcClient> {
    const socket = net.connect({ host: "127.0.0.1", port });
    await new Promise((resolve) => socket.once("connect", resolve));
    return new RpcClient(socket);
  }

  /** Connects and performs the handshake. */
  static async connected(port: number): Promise<RpcClient> {
    const client = await RpcClient.connect(port);
    await client.request("handshake", { Version: 1 });
    return client;
  }

  private onData(piece: Uint8Array): void {
    this.received.raw(piece);
    while (this.scanner.scan(this.received.bytes, this.received.length)) {
      const { offset } = this.scanner;
      this.values.push(decodeAny(new Reader(this.received.bytes.slice(0, offset))));
      this.received.bytes.copyWithin(0, offset, this.received.length);
      this.received.length -= offset;
      this.scanner = new ValueScanner(0);
    }
    this.waiting?.();
  }

  send(...values: readonly unknown[]): void {
    for (const value of values) this.socket.write(encodeAny(value));
  }

  raw(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }

  /** Sends a request. Returns the header of the reply. */
  async request(command: string, body?: unknown, seq = 1): Promise<unknown> {
    this.send({ Command: command, Seq: seq }, ...(body === undefined ? [] : [body]));
    return this.next();
  }

  /** The next value, or undefined if the connection was closed. */
  async next(): Promise<unknown> {
    while (this.values.length === 0 && !this.ended) {
      await new Promise<void>((resolve) => (this.waiting = resolve));
    }
    return this.values.shift();
  }

  /** Stops reading. */
  pause(): void {
    this.socket.pause();
  }

  close(): void {
    this.socket.destroy();
  }
}
