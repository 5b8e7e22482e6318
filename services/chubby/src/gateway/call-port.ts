/**
 * Calls of clients over HTTP and WebSocket.
 *
 * - HTTP: a POST to `/chubby/NAME` with a JSON body, for any language.
 * - WebSocket at `/chubby`: requests `[number, name, body]` and answers `[number, status, body]`, in any order. A client needs
 *   one connection for all its calls, and a call costs the master a fraction of an HTTP request.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import {
  type AcceptUpgrade,
  FRAME_HEAD_BYTES,
  type HttpResponse,
  json,
  limitPartialMessages,
  readJson,
  type Route,
  router,
  upgradeRouter,
  writeFrameHead,
} from "@quorate/http";
import { type HttpOptions, SharedBudget } from "@quorate/net";
import { WebSocket, WebSocketServer } from "ws";

import { responseTo } from "./calls.ts";

/** Where a call comes from. */
export interface Caller {
  /** Its end is the end of the caller. */
  readonly socket: Socket;
  /** As in an HTTP header. */
  readonly authorization: string | undefined;
}

/** A function is called when the connection has room for its response. */
type Reply = (response: HttpResponse | (() => HttpResponse)) => void;

/** Replies to a call once, now or later. Without a promise, since thousands of KeepAlives wait at a time. */
export type CallHandler = (body: unknown, caller: Caller, reply: Reply) => void;

/** A file has 256 KiB, a third more in Base64. */
const BODY_BYTES = 1 << 19;
const SOCKET_PATH = "/chubby";
/** Of calls on one connection without an answer yet. */
const PENDING_BYTES = 16 << 20;
/** Memory of a call besides its request. */
const CALL_BYTES = 1 << 10;
/** Unsent bytes beyond which a client reads too slowly. */
const UNSENT_BYTES = 16 << 20;
/** Answers are encoded up to this many bytes at a time: a short call may have a long answer. */
const WRITE_BYTES = 256 << 10;
/** Memory for the messages of all connections that have arrived in part. */
const PARTIAL_BYTES = 256 << 20;
/** Finds connections to machines that have failed. */
const PROBE_MS = 30_000;
/** The status code of WebSocket for a client that breaks a rule. */
const REFUSED = 1008;

export class CallPort {
  /** HTTP requests, by path. */
  readonly routes: ReadonlyMap<string, Route>;
  /** WebSocket requests, by path. */
  readonly upgrades: ReadonlyMap<string, AcceptUpgrade>;
  private readonly handlers: ReadonlyMap<string, CallHandler>;
  private readonly partial: SharedBudget;
  private readonly sockets = new WebSocketServer({ noServer: true, maxPayload: BODY_BYTES });

  /** @param handlers - By the names of calls. */
  constructor(handlers: ReadonlyMap<string, CallHandler>, partialBytes: number = PARTIAL_BYTES) {
    this.handlers = handlers;
    this.partial = new SharedBudget(partialBytes);
    this.routes = new Map(
      Array.from(handlers, ([name, handler]) => [`/chubby/${name}`, routeTo(handler)]),
    );
    this.upgrades = new Map([
      [SOCKET_PATH, (request, socket, head) => this.accept(request, socket, head)],
    ]);
  }

  /** Serves these calls only. */
  get http(): HttpOptions {
    const handler = router({ routes: () => this.routes });
    return { handler, onUpgrade: upgradeRouter({ upgrades: () => [...this.upgrades] }) };
  }

  close(): void {
    for (const connection of this.sockets.clients) connection.terminate();
  }

  private accept(request: IncomingMessage, socket: Socket, head: Buffer): void {
    this.sockets.handleUpgrade(request, socket, head, (connection) => {
      limitPartialMessages(connection, socket, this.partial);
      // It is closed then. Also a refused connection needs this: an error without a listener ends the process.
      connection.on("error", () => {});
      const { authorization, origin } = request.headers;
      // Pages of any site can connect.
      if (origin !== undefined) return connection.close(REFUSED, "web pages must use HTTP");
      socket.setKeepAlive(true, PROBE_MS);
      const served = new ServedConnection(this.handlers, connection, { socket, authorization });
      connection.on("message", (data: Buffer) => served.onMessage(data));
    });
  }
}

interface PendingAnswer {
  readonly number: number;
  /** Of the call. */
  readonly bytes: number;
  readonly response: Parameters<Reply>[0];
}

class ServedConnection {
  private readonly handlers: ReadonlyMap<string, CallHandler>;
  private readonly connection: WebSocket;
  private readonly caller: Caller;
  private pendingBytes = 0;
  /** Answers that are not encoded yet. Their calls count as pending. */
  private readonly answers: PendingAnswer[] = [];
  /** Whether a flush is due, at the end of the turn or after the last write. */
  private isFlushing = false;

  constructor(handlers: ReadonlyMap<string, CallHandler>, connection: WebSocket, caller: Caller) {
    this.handlers = handlers;
    this.connection = connection;
    this.caller = caller;
  }

  onMessage(data: Buffer): void {
    const call = parsed(data);
    if (call === undefined) {
      return this.connection.close(REFUSED, "a request must be [number, name, body] as JSON");
    }
    const [number, name, body, authorization] = call;
    const handler = this.handlers.get(name);
    if (handler === undefined) {
      const reason = `there is no call ${name}`;
      return this.refuse(number, responseTo({ type: "refused", code: "badRequest", reason }));
    }
    const bytes = data.length + CALL_BYTES;
    if (this.pendingBytes + bytes > PENDING_BYTES) {
      return this.refuse(number, responseTo({ type: "unavailable" }));
    }
    this.pendingBytes += bytes;
    const caller = authorization === undefined ? this.caller : { ...this.caller, authorization };
    handle(handler, body, caller, (response) => this.send({ number, bytes, response }));
  }

  private refuse(number: number, response: HttpResponse): void {
    const { connection, caller } = this;
    if (connection.readyState !== WebSocket.OPEN) return;
    if (caller.socket.writableLength > UNSENT_BYTES) return connection.terminate();
    caller.socket.write(frameOf(number, response));
  }

  private send(answer: PendingAnswer): void {
    this.answers.push(answer);
    if (this.isFlushing) return;
    this.isFlushing = true;
    // The answers of a turn leave in one write.
    if (this.pendingBytes > answer.bytes) process.nextTick(() => this.flush());
    else this.flush();
  }

  private flush(): void {
    const { connection, answers } = this;
    const { socket } = this.caller;
    if (connection.readyState !== WebSocket.OPEN) return;
    const frames: Buffer[] = [];
    let length = 0;
    for (const { number, bytes, response } of answers) {
      if (length >= WRITE_BYTES) break;
      this.pendingBytes -= bytes;
      frames.push(frameOf(number, built(response)));
      length += frames.at(-1)!.length;
    }
    answers.splice(0, frames.length);
    const data = frames.length === 1 ? frames[0]! : Buffer.concat(frames);
    this.isFlushing = socket.writableLength + length >= WRITE_BYTES;
    if (this.isFlushing) socket.write(data, () => setImmediate(() => this.onWritten()));
    else socket.write(data);
  }

  private onWritten(): void {
    if (this.answers.length > 0) this.flush();
    else this.isFlushing = false;
  }
}

/** An answer as a WebSocket frame. `ws` needs two writes for each. */
function frameOf(number: number, { status, body }: HttpResponse): Buffer {
  // All answers are JSON.
  const text = `[${number},${status},${body as string}]`;
  const length = Buffer.byteLength(text);
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + length);
  const start = writeFrameHead(frame, 0, "text", length);
  frame.write(text, start);
  return frame.subarray(0, start + length);
}

function built(response: Parameters<Reply>[0]): HttpResponse {
  return typeof response === "function" ? response() : response;
}

function handle(handler: CallHandler, body: unknown, caller: Caller, reply: Reply): void {
  try {
    handler(body, caller, reply);
  } catch (error) {
    reply(failure(error));
  }
}

/** A handler of calls that others answer. */
export function relayed(
  work: (body: unknown, caller: Caller) => Promise<HttpResponse>,
): CallHandler {
  return (body, caller, reply) => {
    work(body, caller).then(reply, (error: unknown) => reply(failure(error)));
  };
}

/** The client repeats the call at another node. */
function failure(error: unknown): HttpResponse {
  return json(500, { error: error instanceof Error ? error.message : String(error) });
}

function routeTo(handler: CallHandler): Route {
  return {
    method: "POST",
    answer: async (request) => {
      const body = await readJson(request, BODY_BYTES);
      if ("refusal" in body) return body.refusal;
      const { socket, headers } = request;
      const caller = { socket, authorization: headers.authorization };
      return new Promise((resolve) => {
        handle(handler, body.value, caller, (response) => resolve(built(response)));
      });
    },
  };
}

/** The last element replaces the `Authorization` of the connection: a proxy sends that of its client. */
type Request = readonly [number: number, name: string, body: unknown, authorization?: string];

function parsed(data: Buffer): Request | undefined {
  try {
    const request = JSON.parse(data.toString("utf8")) as unknown;
    if (!Array.isArray(request)) return undefined;
    const [number, name, , authorization = ""] = request as readonly unknown[];
    const isValid =
      Number.isSafeInteger(number) && typeof name === "string" && typeof authorization === "string";
    return isValid ? (request as unknown as Request) : undefined;
  } catch {
    return undefined;
  }
}
