/**
 * The client's end of a simulated connection. It takes the place of TCP and HTTP/2 below the production gRPC client,
 * and `SimulatedPort` is its counterpart on the member.
 *
 * This code runs on a simulated host, where `setTimeout` counts virtual time.
 */

import { EventEmitter } from "node:events";

import { type Dial, framed, type TransportSession, type TransportStream } from "@quorate/grpc/client";
import type { Link, LinkHandler } from "@quorate/simulation";

import type { Frame, Metadata } from "./frames.ts";

/** Opens a simulated connection to an endpoint. If the member is down, the handler's `onClose` follows. */
type Connect = (endpoint: string, handler: LinkHandler<Frame>) => Link<Frame>;

/** gRPC puts a flag and a length before each message. Frames carry whole messages, so they do not need that prefix. */
const PREFIX_BYTES = 5;

/** Returns the function with which a gRPC client opens simulated connections. */
export function dialThrough(connect: Connect): Dial {
  return (endpoint, timeoutMs) =>
    new Promise((resolve, reject) => {
      const session = new SimulatedSession((handler) => connect(endpoint, handler));
      let code = "ECONNREFUSED";
      const timer = setTimeout(() => {
        code = "ABORT_ERR";
        session.destroy();
      }, timeoutMs);
      // One round trip stands for the handshakes of TCP and HTTP/2.
      session.ping((error) => {
        clearTimeout(timer);
        if (error === null) resolve(session);
        else reject(Object.assign(new Error(code), { code }));
      });
    });
}

class SimulatedSession implements TransportSession {
  readonly closed = false;
  destroyed = false;
  private readonly link: Link<Frame>;
  private readonly streams = new Map<number, SimulatedStream>();
  /** The callbacks of unanswered pings, oldest first. */
  private readonly pings: ((error: Error | null) => void)[] = [];
  private calls = 0;

  constructor(connect: (handler: LinkHandler<Frame>) => Link<Frame>) {
    this.link = connect({
      onMessage: (frame) => {
        if (frame.type === "ping") this.pings.shift()?.(null);
        else this.streams.get(frame.call)?.onFrame(frame);
      },
      onClose: () => this.destroy(),
    });
  }

  request(metadata: Metadata): TransportStream {
    const call = ++this.calls;
    const stream = new SimulatedStream(call, this.link, () => this.streams.delete(call));
    this.streams.set(call, stream);
    this.link.send({ type: "begin", call, path: metadata[":path"]!, metadata });
    return stream;
  }

  ping(onAnswer: (error: Error | null) => void): void {
    this.pings.push(onAnswer);
    this.link.send({ type: "ping", call: 0 });
  }

  // A simulation ends when its test function does, so a connection has no process to keep alive.
  ref(): void {}

  unref(): void {}

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.link.close();
    for (const stream of this.streams.values()) stream.destroy();
    for (const onAnswer of this.pings.splice(0)) onAnswer(new Error("the connection was closed"));
  }
}

class SimulatedStream extends EventEmitter implements TransportStream {
  rstCode: number | undefined;
  private readonly call: number;
  private readonly link: Link<Frame>;
  private readonly onEnded: () => void;
  /** The chunks that the iterator has not yielded yet. */
  private readonly unread: Buffer[] = [];
  /** Wakes the iterator while it waits for a chunk. */
  private wake: (() => void) | undefined;
  private hasEnded = false;

  constructor(call: number, link: Link<Frame>, onEnded: () => void) {
    super();
    this.call = call;
    this.link = link;
    this.onEnded = onEnded;
  }

  write(chunk: Buffer): void {
    if (this.hasEnded) return;
    this.link.send({ type: "message", call: this.call, bytes: chunk.subarray(PREFIX_BYTES) });
  }

  end(chunk?: Buffer): void {
    if (chunk !== undefined) this.write(chunk);
    this.link.send({ type: "sent", call: this.call });
  }

  onFrame(frame: Frame): void {
    if (frame.type === "message") {
      const chunk = framed(frame.bytes);
      if (!this.emit("data", chunk)) this.unread.push(chunk);
      this.wake?.();
    } else if (frame.type === "end") {
      const message = encodeURIComponent(frame.text);
      this.emit("trailers", { "grpc-status": String(frame.code), "grpc-message": message });
      this.destroy();
    }
  }

  close(resetCode: number): void {
    if (this.hasEnded) return;
    this.rstCode = resetCode;
    this.link.send({ type: "cancel", call: this.call });
    this.destroy();
  }

  destroy(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.onEnded();
    this.wake?.();
    // A real stream never emits `close` from within the call that closes a stream, and the client may rely on that.
    void Promise.resolve().then(() => this.emit("close"));
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void, undefined> {
    while (this.unread.length > 0 || !this.hasEnded) {
      if (this.unread.length > 0) yield this.unread.shift()!;
      else await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}
