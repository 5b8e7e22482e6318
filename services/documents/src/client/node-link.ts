/** A WebSocket to one of several nodes: connects again, and to the next one, whenever it ends. */

import { Failover, NodeFailure, pause } from "@quorate/calls";

import { serviceUrl } from "./service-url.ts";

/** The part of a browser's WebSocket that is used. */
export interface Socket {
  binaryType: string;
  readonly readyState: number;
  addEventListener(event: "open" | "error", listener: () => void): void;
  addEventListener(event: "message", listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(
    event: "close",
    listener: (event: { readonly code: number; readonly reason: string }) => void,
  ): void;
  send(message: Uint8Array): void;
  close(): void;
}

export type SocketClass = new (url: string) => Socket;

export interface Links {
  readonly endpoints: readonly string[];
  /** Of the address: empty, or from its question mark on. */
  readonly query: string;
  readonly onOpen: () => void;
  readonly onMessage: (message: Uint8Array) => void;
  readonly onClose: () => void;
  /** The server has ended the connection for good. */
  readonly onRefused: (reason: string) => void;
}

const OPEN = 1;
const PAUSE_MS = 100;
const MOST_RETRY_MS = 3000;
/** The server sends something at least every 25 s. */
const SILENT_MS = 40_000;
/** Time to connect, before the next node is tried. */
const CONNECT_MS = 5000;

export class NodeLink {
  private readonly links: Links;
  private readonly given: SocketClass | undefined;
  private socket: Socket | undefined;
  private readonly failover: Failover;
  /** Present while a connection is wanted. */
  private wanted: AbortController | undefined;
  /** Ends the attempt of the current socket. */
  private onEnd = (): void => {};
  private watching: ReturnType<typeof setTimeout> | undefined;

  constructor(links: Links, given?: SocketClass) {
    this.links = links;
    this.given = given;
    this.failover = new Failover(links.endpoints, { isRandom: true, mostPauseMs: MOST_RETRY_MS });
  }

  get isOpen(): boolean {
    return this.socket?.readyState === OPEN;
  }

  connect(): void {
    if (this.wanted !== undefined) return;
    this.wanted = new AbortController();
    void this.stayConnected(this.wanted.signal);
  }

  send(message: Uint8Array): void {
    if (this.isOpen) this.socket!.send(message);
  }

  close(): void {
    this.wanted?.abort();
    this.wanted = undefined;
    this.end();
  }

  /** Gives the connection up, and connects again after a pause. */
  retry(): void {
    this.end();
  }

  private async stayConnected(signal: AbortSignal): Promise<void> {
    const WebSocket = this.given ?? (await socketClass());
    const attempt = async (endpoint: string): Promise<void> => {
      const hasServed = await this.use(WebSocket, endpoint);
      // All clients of a failed node arrive here together.
      await pause(PAUSE_MS * (0.5 + Math.random()), { signal });
      if (!hasServed && !signal.aborted)
        throw new NodeFailure("absent", "the connection has ended");
    };
    while (!signal.aborted) {
      await this.failover.run(attempt, { effect: "idempotent", signal }).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      this.failover.leave();
    }
  }

  /** Connects. Resolves when the connection has ended, to whether the node has served for a while. */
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
      // A node without room for edits answers, and then ends the connection.
      if (Date.now() - openedMs > MOST_RETRY_MS) hasServed = true;
      this.watch(SILENT_MS);
      // The server sends binary messages only.
      onMessage(new Uint8Array(data as ArrayBuffer));
    });
    socket.addEventListener("close", ({ code, reason }) => {
      if (!isCurrent()) return;
      // These codes mean that another attempt fails as well.
      if (code < 4400 || code >= 4500) return this.end();
      this.close();
      this.links.onRefused(reason);
    });
    socket.addEventListener("error", () => {
      // The event `close` follows.
    });
    return new Promise((resolve) => (this.onEnd = () => resolve(hasServed)));
  }

  /** Gives the connection up if nothing happens for a while. */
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
    this.onEnd();
    this.links.onClose();
  }
}

/** Browsers and Node 22 have a WebSocket of their own. */
async function socketClass(): Promise<SocketClass> {
  const { WebSocket: own } = globalThis as { readonly WebSocket?: unknown };
  // Both have the interface above, and more.
  if (own !== undefined) return own as SocketClass;
  return (await import("ws")).WebSocket;
}
