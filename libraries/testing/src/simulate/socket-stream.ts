/**
 * Joins a `net.Socket` to a simulated connection. A socket that has never connected has no handle of the operating
 * system, and is just a `Duplex`. So we give it the methods that Node documents for implementers of streams.
 */

import { AsyncResource } from "node:async_hooks";
import type net from "node:net";

import { type AppProcess, currentProcess, running } from "./app-process.ts";
import { escape } from "./escapes.ts";
import { TrafficLog } from "./traffic-log.ts";
import { addressOf, type ConnectionEnd, type EndHandler } from "./tcp.ts";

type Done = (error?: Error | null) => void;
type Chunks = readonly { readonly chunk: string | Uint8Array; readonly encoding: BufferEncoding }[];

export function attach(process: AppProcess, socket: net.Socket, end: ConnectionEnd): net.Socket {
  end.handler = new SocketStream(process, socket, end);
  return socket;
}

class SocketStream implements EndHandler {
  private readonly process: AppProcess;
  private readonly socket: net.Socket;
  private readonly end: ConnectionEnd;
  private readonly trafficLog: TrafficLog | undefined;
  /** Events run in the async context that opened the socket, as they do in Node. */
  private readonly scope = new AsyncResource("QuorateSocket", { requireManualDestroy: true });
  private readonly ignoreCrash: () => void;
  /** How many received bytes wait in the socket because its reader is behind. */
  private backlog = 0;
  private cancelTimeout: (() => void) | undefined;

  constructor(process: AppProcess, socket: net.Socket, end: ConnectionEnd) {
    this.process = process;
    this.socket = socket;
    this.end = end;
    const { world } = process;
    this.trafficLog = world.isTraced ? new TrafficLog(world, end) : undefined;
    const [address, timeoutMs] = [addressOf(world, end.host), socket.timeout ?? 0];
    // Node's own idle timer would not notice our traffic.
    socket.setTimeout(0);
    Object.defineProperties(socket, {
      localAddress: { value: address },
      localPort: { value: end.port },
      remoteAddress: { value: addressOf(world, end.peer.host) },
      remotePort: { value: end.peer.port },
      remoteFamily: { value: "IPv4" },
      bytesRead: { value: 0, writable: true },
      bytesWritten: { value: 0, writable: true },
      pending: { value: end.listener === undefined, writable: true },
    });
    Object.assign(socket, {
      connecting: socket.pending,
      address: () => ({ address, family: "IPv4", port: end.port }),
      ref: () => socket,
      unref: () => socket,
      setTimeout: (ms: number, listener?: () => void) => this.setTimeout(ms, listener),
      resetAndDestroy: () => (end.close(true), socket.destroy()),
      _read: () => this.read(),
      _write: (chunk: string, encoding: BufferEncoding, done: Done) => this.write([{ chunk, encoding }], done),
      _writev: (chunks: Chunks, done: Done) => this.write(chunks, done),
      _final: (done: Done) => this.whenConnected(() => (end.end(), done())),
      _destroy: (error: Error | null, done: Done) => this.destroy(error, done),
    });
    this.setTimeout(timeoutMs);
    this.ignoreCrash = process.onCrash(() => this.abandon());
  }

  onConnect(): void {
    this.dispatch((socket) => {
      Object.assign(socket, { connecting: false, pending: false });
      socket.emit("connect");
      socket.emit("ready");
    });
  }

  onData(bytes: Buffer): void {
    this.dispatch((socket) => {
      Object.assign(socket, { bytesRead: socket.bytesRead + bytes.length });
      this.backlog += bytes.length;
      if (socket.push(bytes)) this.read();
    });
  }

  onEnd(): void {
    this.dispatch((socket) => {
      socket.push(null);
      // This emits `end` even if nobody reads, as a real socket does.
      socket.read(0);
    });
  }

  onError(code: string): void {
    this.dispatch((socket) => {
      const { host, port } = this.end.peer;
      const syscall = socket.connecting ? "connect" : "read";
      const message = socket.connecting ? `connect ${code} ${host}:${port}` : `read ${code}`;
      const verb = socket.connecting ? "cannot connect" : "loses a connection";
      this.process.world.note(this.end.host, `${verb} to ${host}${socket.connecting ? `:${port}` : ""} (${code})`);
      socket.destroy(Object.assign(new Error(message), { code, syscall }));
    });
  }

  private dispatch(event: (socket: net.Socket) => void): void {
    if (this.socket.destroyed) return;
    this.restartTimeout();
    this.scope.runInAsyncScope(event, undefined, this.socket);
  }

  private read(): void {
    this.end.acknowledge(this.backlog);
    this.backlog = 0;
  }

  private write(chunks: Chunks, done: Done): void {
    const { process, socket, end } = this;
    if (!process.isAlive) {
      const writer = currentProcess();
      if (writer?.isAlive === true) done(escape(writer, "an old connection", `to ${end.peer.host}`));
      return;
    }
    const bytes = Buffer.concat(
      chunks.map(({ chunk, encoding }) => (typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk)),
    );
    this.whenConnected(() => {
      Object.assign(socket, { bytesWritten: socket.bytesWritten + bytes.length });
      if (bytes.length > 0) end.write(bytes, this.trafficLog?.sends(bytes));
      this.restartTimeout();
      end.whenRoom(done);
    });
  }

  private whenConnected(task: () => void): void {
    if (this.socket.connecting) this.socket.once("connect", task);
    else task();
  }

  private setTimeout(ms: number, listener?: () => void): net.Socket {
    const { socket } = this;
    Object.assign(socket, { timeout: ms });
    if (listener !== undefined) socket[ms === 0 ? "off" : "once"]("timeout", listener);
    this.restartTimeout();
    return socket;
  }

  private restartTimeout(): void {
    const { socket, scope } = this;
    this.cancelTimeout?.();
    if (!socket.timeout || socket.destroyed) return;
    this.cancelTimeout = this.process.setTimer(socket.timeout, () =>
      scope.runInAsyncScope(() => socket.emit("timeout")),
    );
  }

  private destroy(error: Error | null, done: Done): void {
    Object.assign(this.socket, { connecting: false });
    this.cancelTimeout?.();
    this.ignoreCrash();
    this.end.close();
    done(error);
    // A real socket closes in a later turn of the event loop, and libraries add their listeners until then.
    this.process.after(0, () => this.scope.runInAsyncScope(() => this.socket.emit("close", error !== null)));
  }

  /**
   * Makes `node:http` forget the socket of a dead process. Closing it would do that too, but would run the host's code.
   */
  private abandon(): void {
    const { socket } = this;
    // An agent may outlive the run. It drops an idle socket only if that is not writable.
    if (socket.listenerCount("agentRemove") > 0)
      running.run(this.process, () => Object.assign(socket, { writable: false }).emit("agentRemove"));
    // Free the parser later, because the host may have crashed inside one of that parser's callbacks.
    setImmediate(freeParser, socket);
  }
}

/**
 * Frees a socket's HTTP parser, which the garbage collector never does. Node does not document this field. If it
 * disappears, simulations still work, but keep their finished runs in memory.
 */
function freeParser(socket: net.Socket): void {
  const { parser } = socket as { readonly parser?: { remove?(): void; close?(): void } | null };
  parser?.remove?.();
  parser?.close?.();
}
