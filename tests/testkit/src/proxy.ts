/** A TCP proxy that throttles, delays or loses bytes without an error at either end, as a real network does. */

import { once } from "node:events";
import net, { type AddressInfo, type Socket } from "node:net";

import { close } from "./addresses.ts";
import { Wire } from "./wire.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** An injected fault. It runs instead of the normal forwarding of a request. */
type Fault = (request: Buffer, client: Socket, server: Socket) => void;

/**
 * Forwards TCP connections to a target, and injects faults. Methods that take a `text` trigger their fault once, on the
 * next request that contains that text.
 */
export class TcpProxy {
  /** Number of connections since the start. */
  accepted = 0;
  private readonly listener: net.Server;
  private readonly sockets = new Set<Socket>();
  /** Sockets from which neither bytes nor the end of the connection are forwarded. */
  private readonly muted = new WeakSet<Socket>();
  /** Sockets that are paused because their bytes are waiting for the throttled wire or for the receiver. */
  private readonly waiting = new WeakSet<Socket>();
  private isCut = false;
  private next: { readonly text: string; readonly fault: Fault } | undefined;

  /**
   * Starts a proxy to `target`.
   *
   * @param outbound - The simulated link that carries the requests. `inbound` carries the replies.
   */
  static async open(target: Address, outbound: Wire = new Wire(), inbound: Wire = new Wire()): Promise<TcpProxy> {
    const proxy = new TcpProxy(target, outbound, inbound);
    await once(proxy.listener.listen(0, "127.0.0.1"), "listening");
    return proxy;
  }

  private constructor(target: Address, outbound: Wire, inbound: Wire) {
    this.listener = net.createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
      this.accepted++;
      const server = net.connect({ ...target, noDelay: true });
      this.forward(client, server, outbound, (request) => this.intercept(request, client, server));
      this.forward(server, client, inbound, () => false);
    });
  }

  /** `host:port` for clients. */
  get address(): string {
    // The cast is safe because the proxy listens on TCP.
    return `127.0.0.1:${(this.listener.address() as AddressInfo).port}`;
  }

  /** Simulates a partition: holds back all bytes until {@link repair}, including those of connections opened later. */
  cut(): void {
    this.isCut = true;
    for (const socket of this.sockets) socket.pause();
  }

  /** Ends a cut. The bytes that were held back arrive late, or are lost with their connections. */
  repair(bytes: "late" | "lost"): void {
    this.isCut = false;
    if (bytes === "lost") this.disconnect();
    else for (const socket of this.sockets) if (!this.waiting.has(socket)) socket.resume();
  }

  /** Closes all open connections. New connections still work. */
  disconnect(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Silently drops all further bytes on the open connections, without closing them. New connections still work. */
  hang(): void {
    for (const socket of this.sockets) this.muted.add(socket);
  }

  /** Forwards the request, then hangs. */
  hangAt(text: string): void {
    this.at(text, (request, _client, server) => {
      server.write(request);
      this.hang();
    });
  }

  /** Closes the client's side of the connection instead of forwarding the request. */
  loseRequest(text: string): void {
    void this.delayRequest(text);
  }

  /** Forwards the request, and drops all further replies on its connection. */
  loseReplies(text: string): void {
    this.at(text, (request, _client, server) => {
      this.muted.add(server);
      server.write(request);
    });
  }

  /**
   * Holds back a request, as {@link loseRequest} does. Resolves to a function that delivers the request late and waits
   * for the reply.
   */
  delayRequest(text: string): Promise<() => Promise<unknown>> {
    return new Promise((resolve) => {
      this.at(text, (request, client, server) => {
        this.muted.add(client).add(server);
        client.destroy();
        resolve(() => {
          server.write(request);
          return once(server, "data");
        });
      });
    });
  }

  close(): Promise<void> {
    this.disconnect();
    return close(this.listener);
  }

  private at(text: string, fault: Fault): void {
    this.next = { text, fault };
  }

  private intercept(request: Buffer, client: Socket, server: Socket): boolean {
    const { next } = this;
    if (next === undefined || !request.includes(next.text)) return false;
    this.next = undefined;
    next.fault(request, client, server);
    return true;
  }

  /** Forwards bytes with back-pressure, and then the end of the connection. */
  private forward(from: Socket, to: Socket, wire: Wire, intercepts: (bytes: Buffer) => boolean): void {
    this.sockets.add(from);
    /** The deferred close of the connection, which has to wait until its last bytes have been forwarded. */
    let end: (() => void) | undefined;
    const endWith = (last: () => void): void => {
      if (this.muted.has(from)) return;
      if (this.waiting.has(from)) end = last;
      else wire.follow(last);
    };
    const resume = (): void => {
      this.waiting.delete(from);
      if (end !== undefined) wire.follow(end);
      if (!this.isCut) from.resume();
    };
    from.on("data", (bytes: Buffer) => {
      if (this.muted.has(from) || intercepts(bytes)) return;
      this.waiting.add(from.pause());
      wire.send(
        bytes,
        (segment) => to.write(segment),
        () => (to.writableNeedDrain ? to.once("drain", resume) : resume()),
      );
    });
    from.on("end", () => endWith(() => to.end()));
    from.on("error", () => {});
    from.on("close", () => {
      this.sockets.delete(from);
      endWith(() => to.destroySoon());
    });
    if (this.isCut) from.pause();
  }
}
