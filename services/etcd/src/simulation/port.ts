/** Passes the calls on simulated connections to the handlers of the gateway, as `GrpcServer` does for sockets. */

import {
  type CallHandler,
  type ServerCall,
  Status,
  type StatusCode,
  type StreamHandler,
  type UnaryHandler,
} from "@quorate/grpc";
import type { Link, LinkHandler } from "@quorate/simulation";

import type { Router } from "../gateway/leader-gate.ts";
import type { Frame, Metadata } from "./frames.ts";

export class SimulatedPort implements Router {
  private readonly routes = new Map<string, StreamHandler>();

  unary(path: string, handler: UnaryHandler): void {
    this.stream(path, (call) => ({ onMessage: (message) => handler(call, message), onEnd() {} }));
  }

  stream(path: string, open: StreamHandler): void {
    this.routes.set(path, open);
  }

  accept(link: Link<Frame>): LinkHandler<Frame> {
    const calls = new Map<number, SimulatedCall>();
    return {
      onMessage: (frame) => {
        if (frame.type === "ping") return link.send(frame);
        if (frame.type !== "begin") return calls.get(frame.call)?.onFrame(frame);
        const call = new SimulatedCall(frame.call, frame.metadata ?? {}, link, () => calls.delete(frame.call));
        calls.set(frame.call, call);
        call.handler = this.routes.get(frame.path)!(call);
      },
      onClose() {
        for (const [id, call] of calls) call.onFrame({ type: "cancel", call: id });
      },
    };
  }
}

class SimulatedCall implements ServerCall {
  onCancel: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  handler: CallHandler | undefined;
  done = false;
  readonly isBackedUp = false;
  private readonly id: number;
  private readonly headers: Metadata;
  private readonly link: Link<Frame>;
  private readonly onDone: () => void;
  private readonly unread: Buffer[] = [];
  /** The message that is being sent in parts: its parts so far, and the number of bytes still missing. */
  private message = { parts: [] as Buffer[], left: 0 };
  /** Whether the client has sent its last message, and the handler has not been told yet. */
  private isEndUnread = false;
  private isHeld = false;
  private isPaused = false;

  constructor(id: number, headers: Metadata, link: Link<Frame>, onDone: () => void) {
    this.id = id;
    this.headers = headers;
    this.link = link;
    this.onDone = onDone;
  }

  onFrame(frame: Frame): void {
    if (frame.type === "message") {
      this.unread.push(Buffer.from(frame.bytes));
      this.read();
    } else if (frame.type === "sent") {
      this.isEndUnread = true;
      this.read();
    } else if (frame.type === "cancel") {
      this.end();
      this.onCancel?.();
    } else {
      this.isPaused = frame.type === "pause";
      if (!this.isPaused) this.onDrain?.();
    }
  }

  get socket(): never {
    throw new Error("only calls with users need a socket");
  }

  metadata(name: string): string | undefined {
    return this.headers[name];
  }

  writableBytes(): number {
    return this.isPaused ? Infinity : 0;
  }

  hold(): void {
    this.isHeld = true;
  }

  release(): void {
    this.isHeld = false;
    this.read();
  }

  sendHeaders(): void {}

  send(bytes: Uint8Array, start?: number, end?: number): void {
    if (this.done) return;
    this.link.send({ type: "message", call: this.id, bytes: Buffer.from(bytes.subarray(start, end)) });
  }

  beginMessage(length: number): void {
    this.message = { parts: [], left: length };
  }

  sendPart(part: Uint8Array): void {
    if (part.length === 0) return;
    this.message.parts.push(Buffer.from(part));
    this.message.left -= part.length;
    if (this.message.left === 0) this.send(Buffer.concat(this.message.parts));
  }

  whenRoom(respond: () => void): void {
    respond();
  }

  respond(bytes: Uint8Array, start?: number, end?: number): void {
    this.send(bytes, start, end);
    this.finish(Status.ok);
  }

  finish(code: StatusCode, text: string = ""): void {
    if (this.done) return;
    this.end();
    this.link.send({ type: "end", call: this.id, code, text });
  }

  private read(): void {
    while (!this.isHeld && !this.done && this.unread.length > 0) {
      this.handler?.onMessage(this.unread.shift()!);
    }
    if (this.isHeld || this.done || !this.isEndUnread) return;
    this.isEndUnread = false;
    this.handler?.onEnd();
  }

  private end(): void {
    this.done = true;
    this.onDone();
  }
}
