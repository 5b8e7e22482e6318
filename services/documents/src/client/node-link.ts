/** Keeps a WebSocket open to one of several nodes. Whenever the connection closes, it reconnects to the next node. */

import { detached, Failover, NodeFailure, pause } from "@quorate/calls";

import { serviceUrl } from "./service-url.ts";

/** The part of a browser's WebSocket that is used. */
export interface Socket {
  binaryType: string;
  readonly readyState: number;
  addEventListener(event: "open" | "error", listener: () => void): void;
  addEventListener(event: "message", listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(event: "close", listener: (event: { readonly code: number; readonly reason: string }) => void): void;
  send(message: Uint8Array): void;
  close(): void;
  /** Drops the connection without waiting for the server. The `ws` package has this method, but browsers do not. */
  terminate?(): void;
}

export type SocketClass = new (url: string) => Socket;

export interface NodeLinkOptions {
  readonly endpoints: readonly string[];
  /** The query string to append to the URL, including its `?`, or "" for none. */
  readonly query: string;
  readonly onOpen: () => void;
  readonly onMessage: (message: Uint8Array) => void;
  readonly onClose: () => void;
  /** Called when the server has closed the connection with a code that means that reconnecting will not help. */
  readonly onRefused: (reason: string) => void;
}

const OPEN = 1;
const CLOSED = 3;
const PAUSE_MS = 100;
const MAX_RETRY_MS = 3000;
/**
 * A connection that is silent for this long is considered dead. A healthy server sends something at least every 25 s.
 */
const SILENT_MS = 40_000;
/** Timeout for connecting, after which the next node is tried. */
const CONNECT_MS = 5000;
/** How long a closed socket may take to send its last messages, and to get the server's confirmation. */
const CLOSE_MS = 1000;

export class NodeLink {
  private readonly links: NodeLinkOptions;
  private readonly given: SocketClass | undefined;
  private socket: Socket | undefined;
  private readonly failover: Failover;
  /** Set between `connect` and `close`. Aborting it stops the reconnect loop. */
  private wanted: AbortController | undefined;
  /** Resolves the promise that the `use` method returned for the current socket. */
  private onEnd = (): void => {};
  private watching: ReturnType<typeof setTimeout> | undefined;

  constructor(links: NodeLinkOptions, given?: SocketClass) {
    this.links = links;
    this.given = given;
    this.failover = new Failover(links.endpoints, { isRandom: true, maxPauseMs: MAX_RETRY_MS });
  }

  get isOpen(): boolean {
    return this.socket?.readyState === OPEN;
  }

  connect(): void {
    if (this.wanted !== undefined) return;
    const { signal } = (this.wanted = new AbortController());
    // The socket's events call the token function and the document's observers, long after this caller has ended.
    void detached(() => this.stayConnected(signal));
  }

  send(message: Uint8Array): void {
    if (this.isOpen) this.socket!.send(message);
  }

  close(): void {
    this.wanted?.abort();
    this.wanted = undefined;
    this.end();
  }

  /** Closes the current connection, and reconnects after a pause. */
  retry(): void {
    this.end();
  }

  private async stayConnected(signal: AbortSignal): Promise<void> {
    const WebSocket = this.given ?? (await socketClass());
    const attempt = async (endpoint: string): Promise<void> => {
      const hasServed = await this.use(WebSocket, endpoint);
      // Wait a random time, because all clients of a failed node reconnect at the same moment.
      await pause(PAUSE_MS * (0.5 + Math.random()), { signal });
      if (!hasServed && !signal.aborted) throw new NodeFailure("absent", "the connection has ended");
    };
    while (!signal.aborted) {
      await this.failover.run(attempt, { effect: "idempotent", signal }).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      this.failover.moveToNext();
    }
  }

  /**
   * Connects to one node, and resolves when the connection has closed. The result is true if the node served us for a
   * while, in which case the connection does not count as a failed attempt.
   */
  private use(WebSocket: SocketClass, endpoint: string): Promise<boolean> {
    const { query, onOpen, onMessage } = this.links;
    let openedMs = 0;
    let hasServed = false;
    const socket = new WebSocket(serviceUrl(endpoint).replace(/^http/, "ws") + query);
    socket.binaryType = "arraybuffer";
    this.socket = socket;
    this.watch(CONNECT_MS);
    // Events of an earlier connection may arrive late.
    const isCurrent = (): boolean => this.socket === socket;
    socket.addEventListener("open", () => {
      if (!isCurrent()) return;
      openedMs = Date.now();
      this.watch(SILENT_MS);
      onOpen();
    });
    socket.addEventListener("message", ({ data }) => {
      if (!isCurrent()) return;
      // Count the node as working only if it still sends messages a while after we connected. An early message proves
      // nothing, because a node whose storage is full also answers before it closes the connection.
      if (Date.now() - openedMs > MAX_RETRY_MS) hasServed = true;
      this.watch(SILENT_MS);
      // The server sends binary messages only.
      onMessage(new Uint8Array(data as ArrayBuffer));
    });
    socket.addEventListener("close", ({ code, reason }) => {
      if (!isCurrent()) return;
      // Reconnect, unless the code is from 4400 to 4499. Those codes mean that another attempt would fail too.
      if (code < 4400 || code >= 4500) return this.end();
      this.close();
      this.links.onRefused(reason);
    });
    socket.addEventListener("error", () => {
      // Nothing to do, because a `close` event always follows.
    });
    return new Promise((resolve) => (this.onEnd = () => resolve(hasServed)));
  }

  /** Restarts the timer that closes the connection if nothing happens for `ms`. */
  private watch(ms: number): void {
    clearTimeout(this.watching);
    this.watching = setTimeout(() => this.end(), ms);
  }

  private end(): void {
    const { socket } = this;
    if (socket === undefined) return;
    this.socket = undefined;
    clearTimeout(this.watching);
    socket.close();
    if (socket.terminate !== undefined) {
      // `ws` would wait 30 s for a silent server, and keep the process alive meanwhile.
      const timer = setTimeout(() => socket.terminate!(), CLOSE_MS);
      socket.addEventListener("close", () => clearTimeout(timer));
      // A socket that has closed already sends no further event.
      if (socket.readyState === CLOSED) clearTimeout(timer);
    }
    this.onEnd();
    this.links.onClose();
  }
}

/**
 * Returns the WebSocket of the `ws` package in Node, and otherwise the runtime's own. Node has had one since version
 * 22, but it cannot be terminated, so a silent server would keep the process alive for ever.
 */
async function socketClass(): Promise<SocketClass> {
  // The cast is safe, because a built-in WebSocket has everything in `Socket`.
  const { WebSocket: own, navigator } = globalThis as {
    readonly WebSocket?: SocketClass;
    readonly navigator?: { readonly userAgent?: string };
  };
  if (own !== undefined && navigator?.userAgent?.startsWith("Node.js") !== true) return own;
  try {
    return (await import("ws")).WebSocket;
  } catch (error) {
    // The build for browsers has no `ws`, but may run in Node all the same, as it does in a test.
    if (own === undefined) throw error;
    return own;
  }
}
