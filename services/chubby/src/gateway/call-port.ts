/**
 * Calls of clients over HTTP and WebSocket.
 *
 * - HTTP: a POST to `/chubby/v1/NAME` with a JSON body, for any language.
 * - WebSocket at `/chubby/v1`: requests `[number, name, body]` and answers `[number, status, body]`, in any order. A
 *   client needs one connection for all its calls, and a call costs the master a fraction of an HTTP request.
 */

import { messageOf } from "@quorate/kernel";
import type { Socket } from "node:net";

import {
  type AcceptUpgrade,
  type HttpResponse,
  json,
  readJson,
  type Route,
  router,
  textFrame,
  upgradeRouter,
} from "@quorate/http";
import { type ClientSocket, WebSocketPort } from "@quorate/http/websocket";
import type { HttpOptions } from "@quorate/net";

import { responseTo } from "./calls.ts";

/** Where a call comes from. */
export interface Caller {
  /** The caller's connection. The caller counts as gone when it closes. */
  readonly socket: Socket;
  /** The caller's credentials, in the form of an HTTP `Authorization` header. */
  readonly authorization: string | undefined;
}

/**
 * Sends a call's response. If the response is given as a function, it is built only when the connection has room for
 * it.
 */
type Reply = (response: HttpResponse | (() => HttpResponse)) => void;

/**
 * Handles a call, and replies exactly once, now or later. It uses a callback instead of a promise, because thousands of
 * KeepAlives wait at a time.
 */
export type CallHandler = (body: unknown, caller: Caller, reply: Reply) => void;

/** Maximum size of a request. It fits the largest file, which has 256 KiB and grows by a third in Base64. */
const BODY_BYTES = 1 << 19;
/**
 * The path names the version of the calls. Version 1 may gain calls, optional fields and fields of answers. Any other
 * change needs a new path beside this one, because clients are upgraded later than nodes.
 */
const PATH = "/chubby/v1";
/** Maximum memory for the unanswered calls of one connection. */
const PENDING_BYTES = 16 << 20;
/** Estimated memory of one call, in addition to its request's bytes. */
const CALL_BYTES = 1 << 10;
/**
 * At most this many bytes of answers are encoded at a time. Without a limit, many small requests for large files could
 * fill the memory.
 */
const WRITE_BYTES = 256 << 10;
/** The WebSocket close code for a client that breaks the protocol (policy violation). */
const REFUSED = 1008;

export class CallPort {
  /** The HTTP route of each call, by path. */
  readonly routes: ReadonlyMap<string, Route>;
  /** The handler of WebSocket upgrade requests, by path. */
  readonly upgrades: ReadonlyMap<string, AcceptUpgrade>;
  private readonly sockets: WebSocketPort;

  /**
   * Serves the given calls over both HTTP and WebSocket.
   * @param handlers - The handler of each call, by the call's name.
   */
  constructor(handlers: ReadonlyMap<string, CallHandler>, partialBytes?: number) {
    this.sockets = new WebSocketPort({
      pages: { origins: [], remedy: "web pages must use HTTP" },
      forbiddenCode: REFUSED,
      messageBytes: BODY_BYTES,
      partialBytes,
      onConnection: (client, { socket, headers: { authorization } }) => {
        const served = new ServedConnection(handlers, client, { socket, authorization });
        client.connection.on("message", (data: Buffer) => served.onMessage(data));
      },
    });
    this.routes = new Map(Array.from(handlers, ([name, handler]) => [`${PATH}/${name}`, routeTo(handler)]));
    this.upgrades = new Map([[PATH, this.sockets.accept]]);
  }

  /** Options for an HTTP port that serves nothing but these calls. */
  get http(): HttpOptions {
    const handler = router({ routes: () => this.routes });
    return { handler, onUpgrade: upgradeRouter({ upgrades: () => [...this.upgrades] }) };
  }

  close(): void {
    this.sockets.terminate();
  }
}

interface PendingAnswer {
  readonly number: number;
  /** How many bytes this call counts towards its connection's memory limit. */
  readonly bytes: number;
  readonly response: Parameters<Reply>[0];
}

class ServedConnection {
  private readonly handlers: ReadonlyMap<string, CallHandler>;
  private readonly connection: ClientSocket;
  private readonly caller: Caller;
  private pendingBytes = 0;
  /**
   * Answers that are ready but have not been encoded and written yet. Their calls still count towards the connection's
   * memory limit.
   */
  private readonly answers: PendingAnswer[] = [];
  /**
   * Whether a write of the pending answers is already scheduled, either for the end of this tick or for after the
   * current write.
   */
  private isFlushing = false;

  constructor(handlers: ReadonlyMap<string, CallHandler>, connection: ClientSocket, caller: Caller) {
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
      // Later clients recognize this text, and fall back to older calls.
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
    this.connection.write(frameOf(number, response));
  }

  private send(answer: PendingAnswer): void {
    this.answers.push(answer);
    if (this.isFlushing) return;
    this.isFlushing = true;
    // Wait until the end of this tick, so that the answers to a batch of the log, or to requests that have arrived
    // together, leave in one write.
    process.nextTick(() => this.flush());
  }

  private flush(): void {
    const { connection, answers } = this;
    const { socket } = this.caller;
    if (!connection.isOpen) return;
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
    if (this.isFlushing) connection.write(data, () => setImmediate(() => this.onWritten()));
    else connection.write(data);
  }

  private onWritten(): void {
    if (this.answers.length > 0) this.flush();
    else this.isFlushing = false;
  }
}

function frameOf(number: number, { status, body }: HttpResponse): Buffer {
  // The cast is safe because every response body is JSON text.
  return textFrame(`[${number},${status},${body as string}]`);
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

/** Turns an async function into a call handler. It is used for calls that are relayed from or to a proxy. */
export function relayed(work: (body: unknown, caller: Caller) => Promise<HttpResponse>): CallHandler {
  return (body, caller, reply) => {
    work(body, caller).then(reply, (error: unknown) => reply(failure(error)));
  };
}

/** Turns an unexpected error into status 500, after which the client retries the call at another node. */
function failure(error: unknown): HttpResponse {
  return json(500, { error: messageOf(error) });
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

/**
 * A request on a WebSocket. The optional last element replaces the connection's `Authorization`, so that a proxy can
 * pass on its client's.
 */
type Request = readonly [number: number, name: string, body: unknown, authorization?: string];

function parsed(data: Buffer): Request | undefined {
  try {
    const request = JSON.parse(data.toString("utf8")) as unknown;
    if (!Array.isArray(request)) return undefined;
    const [number, name, , authorization = ""] = request as readonly unknown[];
    const isValid = Number.isSafeInteger(number) && typeof name === "string" && typeof authorization === "string";
    return isValid ? (request as unknown as Request) : undefined;
  } catch {
    return undefined;
  }
}
