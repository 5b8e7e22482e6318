/** A WebSocket connection to a node, with many calls at a time. The server's part is in `call-port.ts`. */

import type { Socket } from "node:net";

import type { ClientTls } from "@quorate/calls";
import { checkServerIdentity, parseAddress, resolver } from "@quorate/net";
import type { ClientOptions, WebSocket } from "ws";

export interface CallResponse {
  /** An HTTP status code. */
  readonly status: number;
  readonly body: unknown;
}

export interface CallSocketOptions {
  /** Certificates, if the nodes use TLS. */
  readonly tls?: ClientTls | undefined;
  /** A bearer token that authenticates this client for ACLs. */
  readonly token?: string | undefined;
}

interface Pending {
  readonly resolve: (response: CallResponse) => void;
  readonly reject: (error: Error) => void;
  readonly timer: NodeJS.Timeout;
}

/** Timeout for opening the connection. */
const CONNECT_MS = 3000;
/**
 * When a call times out, the client checks whether the node has answered any other call within this time. If not, it
 * treats the node as failed and closes the connection.
 */
const SILENT_MS = 1000;

/** The response of a call that has timed out although the node still answers other calls. */
const UNANSWERED: CallResponse = { status: 503, body: { code: "unavailable", error: "" } };

export class CallSocket {
  readonly endpoint: string;
  /** Whether the node has accepted the connection. No request is sent before. */
  wasAccepted = false;
  /** The connection. It is undefined while the `ws` package is being loaded. */
  private socket: WebSocket | undefined;
  /** The TCP or TLS socket below the WebSocket, once the node has accepted the connection. */
  private stream: Socket | undefined;
  private readonly pending = new Map<number, Pending>();
  /** Sends the requests that are queued until the connection is open. */
  private readonly early: (() => void)[] = [];
  private last = 0;
  /** Time of the last answer, by `performance.now`. */
  private answeredAt = -Infinity;
  private fault: Error | undefined;

  constructor(endpoint: string, options: CallSocketOptions) {
    this.endpoint = endpoint;
    this.open(options).catch((error: Error) => this.end(error));
  }

  private async open({ tls, token }: CallSocketOptions): Promise<void> {
    // `ws` is loaded on demand, because every client imports this file, but few of them connect to Chubby.
    const ws = await import("ws");
    if (this.fault !== undefined) return;
    const { endpoint } = this;
    const secure = tls && { ...tls, checkServerIdentity };
    const headers = token === undefined ? {} : { Authorization: `Bearer ${token}` };
    const attempt = resolver.attempt(parseAddress(endpoint, 0) ?? { host: endpoint, port: 0 });
    const common = { headers, ...attempt.options, perMessageDeflate: false };
    // The cast is needed because the certificate options are typed for node:tls, whose types differ from the WebSocket
    // client's.
    const options = { ...common, ...secure } as unknown as ClientOptions;
    const scheme = tls === undefined ? "ws" : "wss";
    const socket = new ws.WebSocket(`${scheme}://${endpoint}/chubby/v1`, options);
    this.socket = socket;
    const endLimit = attempt.limit(CONNECT_MS, (slowLookup) => {
      this.end(slowLookup ?? new Error(`${endpoint} does not answer within ${CONNECT_MS} ms`));
    });
    socket.once("close", () => {
      endLimit();
      if (!this.wasAccepted) attempt.fail();
    });
    socket.on("upgrade", (response) => (this.stream = response.socket));
    socket.on("open", () => {
      endLimit();
      this.wasAccepted = true;
      for (const send of this.early.splice(0)) send();
    });
    socket.on("message", (data: Buffer) => this.onMessage(data));
    socket.on("unexpected-response", (_request, { statusCode = 0 }) => {
      const what = statusCode === 404 ? "does not run the service chubby" : `answers with status ${statusCode}`;
      this.end(new Error(`${endpoint} ${what}`));
    });
    socket.on("error", (error) => this.end(error));
    socket.on("close", () => this.end(new Error(`${endpoint} has closed the connection`)));
  }

  get isOpen(): boolean {
    return this.fault === undefined;
  }

  /**
   * Sends a call and waits for its response.
   * @param authorization - Replaces the connection's own authorization for this call.
   * @param signal - Keeps the request from being sent, if it aborts while the connection is being opened.
   * @throws Error without a response within `waitMs`. The node may have received the request.
   */
  call(
    name: string,
    body: object,
    waitMs: number,
    authorization?: string,
    signal?: AbortSignal,
  ): Promise<CallResponse> {
    return new Promise((resolve, reject) => {
      if (this.fault !== undefined) return reject(this.fault);
      const number = ++this.last;
      const onTimeout = (): void => {
        if (!this.pending.has(number)) return;
        // The call has timed out. If the node has not answered other calls recently either, treat it as failed and
        // close the connection. Trying it again could take so long that the session's lease expires.
        const isSilent = performance.now() - this.answeredAt >= Math.min(waitMs, SILENT_MS);
        if (isSilent) this.end(new Error(`${this.endpoint} does not answer`));
        else this.settle(number, UNANSWERED);
      };
      // Wait one more turn of the event loop before timing out. If this process was paused, the answer may already have
      // arrived, but Node runs timers before it reads sockets.
      const timer = setTimeout(() => setImmediate(onTimeout), waitMs);
      this.pending.set(number, { resolve, reject, timer });
      const more = authorization === undefined ? [] : [authorization];
      const request = JSON.stringify([number, name, body, ...more]);
      if (this.wasAccepted) this.send(request);
      else this.early.push(() => (signal?.aborted === true ? this.settle(number, UNANSWERED) : this.send(request)));
    });
  }

  /** Closes the connection. All unanswered calls fail. */
  close(): void {
    this.end(new Error(`the connection to ${this.endpoint} was closed`));
  }

  /**
   * Sends a request at the end of this turn of the event loop, in one write with the turn's other requests. That saves
   * system calls on both sides, and lets the master put them into one batch of its log.
   */
  private send(request: string): void {
    const { stream } = this;
    if (stream?.writableCorked === 0) {
      stream.cork();
      setImmediate(() => stream.uncork());
    }
    this.socket?.send(request);
  }

  private end(fault: Error): void {
    if (this.fault !== undefined) return;
    this.fault = fault;
    this.socket?.terminate();
    for (const { reject, timer } of this.pending.values()) {
      clearTimeout(timer);
      reject(fault);
    }
    this.pending.clear();
  }

  private onMessage(data: Buffer): void {
    // The answer is not validated: the client trusts a Quorate node to send this shape.
    const [number, status, body] = JSON.parse(data.toString("utf8")) as [number, number, unknown];
    this.answeredAt = performance.now();
    this.settle(number, { status, body });
  }

  private settle(number: number, response: CallResponse): void {
    const call = this.pending.get(number);
    this.pending.delete(number);
    clearTimeout(call?.timer);
    call?.resolve(response);
  }
}
