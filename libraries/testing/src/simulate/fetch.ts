/**
 * Connects Node's own `fetch` to the simulated network.
 *
 * We leave the global function alone, and replace the layer below it: the dispatcher, which opens connections. So a
 * fake `fetch` keeps working, a library that saved the real one is simulated too, and redirects, signals and errors
 * behave exactly as in production.
 *
 * Our dispatcher sends each request with `node:http`, on a simulated connection of its own. Node's dispatcher cannot do
 * that job, because all its connections share one timer, which would belong to whichever host happened to start it.
 */

import http from "node:http";
import net from "node:net";
import { performance } from "node:perf_hooks";
import tls from "node:tls";

import { messageOf } from "@quorate/kernel";

import { type AppProcess, currentProcess } from "./app-process.ts";
import { escape } from "./escapes.ts";
import { mainGlobal, type Patches } from "./patches.ts";
import { attach } from "./socket-stream.ts";
import { route } from "./sockets.ts";

/** How long Node's `fetch` waits for a connection, and for a server that sends nothing. */
const CONNECT_MS = 10_000;
const SILENCE_MS = 300_000;

/**
 * Node's own class. msw wraps the module's export in a proxy, but must not intercept a `fetch` that it has already let
 * pass.
 */
const ClientRequest = http.ClientRequest.prototype.constructor as typeof http.ClientRequest;

/** A request, as `fetch` passes it to the dispatcher. */
interface Dispatched {
  readonly origin: string | URL;
  readonly path: string;
  readonly method: string;
  /** The protocol to switch to. Node's `WebSocket` sets it. */
  readonly upgrade?: string | null;
  readonly headers: Record<string, string>;
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array> | string | Uint8Array | null | undefined;
}

/** The callbacks of the package `undici` up to version 7, which shares Node's dispatcher. */
interface OldHandler {
  onConnect(abort: (reason: unknown) => void): void;
  onHeaders(status: number, headers: Buffer[], resume: () => void, statusText: string): void;
  onUpgrade(status: number, headers: Buffer[], socket: net.Socket): void;
  onData(chunk: Buffer): void;
  onComplete(trailers: Buffer[]): void;
  onError(error: unknown): void;
}

/** The callbacks of Node's own `fetch`. */
interface NewHandler {
  onRequestStart(controller: object, context: object): void;
  onResponseStart(controller: object, status: number, headers: object, statusText: string): void;
  onRequestUpgrade(controller: object, status: number, headers: object, socket: net.Socket): void;
  onResponseData(controller: object, chunk: Buffer): void;
  onResponseEnd(controller: object, trailers: object): void;
  onResponseError(controller: object, error: unknown): void;
}

export function patchFetch(patches: Patches): void {
  // Node creates its dispatcher when one of the classes of `fetch` is first used.
  void mainGlobal.Response;
  const dispatchers = [1, 2].map((version): unknown =>
    Reflect.get(mainGlobal, Symbol.for(`undici.globalDispatcher.${version}`)),
  );
  for (const dispatcher of new Set(dispatchers)) {
    if (typeof dispatcher !== "object" || dispatcher === null) continue;
    patches.divert(dispatcher, "dispatch", (process, [options, handler], original) => {
      const request = options as Dispatched;
      const url = new URL(new URL(request.origin).origin + request.path);
      const port = Number(url.port || (url.protocol === "https:" ? 443 : 80));
      const host = route(process, url.hostname, port);
      // undici's `MockAgent` is a fake, like a replaced `fetch`.
      if (host === undefined && "disableNetConnect" in dispatcher) return original();
      const socket =
        host === undefined
          ? connectToFake(process, url, port)
          : attach(process, new net.Socket(), process.tcp.connect(host, port));
      return dispatch(process, socket, url, request, handler as OldHandler | NewHandler);
    });
  }
}

/**
 * Opens a socket to an address that no simulated host has, because fakes such as msw and nock answer by intercepting
 * sockets. If no fake does, the run fails before anything is sent: here for a name, and in `escapes.ts` for an IP
 * address.
 */
function connectToFake(process: AppProcess, url: URL, port: number): net.Socket {
  const lookup: net.LookupFunction = (_name, _options, callback) =>
    callback(escape(process, "a socket", `fetch ${url.href}`), []);
  const options = { host: url.hostname, port, lookup };
  return url.protocol === "https:" ? tls.connect(options) : net.connect(options);
}

function dispatch(
  process: AppProcess,
  socket: net.Socket,
  url: URL,
  dispatched: Dispatched,
  handler: OldHandler | NewHandler,
): boolean {
  const { method, path, body, upgrade } = dispatched;
  const headers = {
    ...dispatched.headers,
    host: url.host,
    // A simulated socket has no TLS, so the server sees what it would see behind a proxy that terminates TLS.
    ...(url.protocol === "https:" && !("encrypted" in socket) && { "x-forwarded-proto": "https" }),
    ...(upgrade && { connection: "upgrade", upgrade }),
  };
  const request = new ClientRequest({ method, path, headers, createConnection: () => socket });
  let isOver = false;
  const fail = (error: unknown): void => {
    // Node also aborts a response that was garbage collected unread. The seed does not decide when, and no host does
    // it.
    if (isOver || currentProcess() === undefined) return;
    isOver = true;
    process.world.note(process.name, `gives up ${method} ${url.href}: ${messageOf(error)}`);
    request.destroy();
    receiver.fail(error);
  };
  const failWith = (code: string, message: string): void => fail(Object.assign(new Error(message), { code }));
  const onError = (error: Error): void =>
    "syscall" in error ? fail(error) : failWith("UND_ERR_SOCKET", "other side closed");
  const receiver = "onRequestStart" in handler ? newReceiver(handler, fail) : oldReceiver(handler, fail);
  socket.setTimeout(CONNECT_MS).once("connect", () => socket.setTimeout(SILENCE_MS));
  socket.on("timeout", () => {
    if (socket.connecting) failWith("UND_ERR_CONNECT_TIMEOUT", `no connection to ${url.host} within 10 s`);
    else
      failWith(
        `UND_ERR_${socket.bytesRead === 0 ? "HEADERS" : "BODY"}_TIMEOUT`,
        `${url.host} has sent nothing for 300 s`,
      );
  });
  request.on("error", onError).on("upgrade", (response, _, rest) => {
    isOver = true;
    socket.setTimeout(0).unshift(rest);
    receiver.upgrade(response, socket);
  });
  request.on("response", (response) => {
    receiver.head(response);
    response.on("error", onError).on("data", (chunk: Buffer) => isOver || receiver.data(chunk));
    response.on("end", () => {
      if (isOver) return;
      isOver = true;
      // Node records the timing of each request, and starts an immediate once it holds 250 records. That would be an
      // extra step of some host, which depends on earlier runs.
      performance.clearResourceTimings();
      receiver.end();
    });
  });
  receiver.begin();
  bytesOf(body).then((bytes) => request.end(bytes), fail);
  return true;
}

async function bytesOf(body: Dispatched["body"]): Promise<Buffer> {
  if (typeof body === "string" || ArrayBuffer.isView(body)) return Buffer.from(body);
  return Buffer.concat(await Array.fromAsync(body ?? []));
}

/** What both kinds of handler have in common. */
interface Receiver {
  readonly begin: () => void;
  readonly head: (response: http.IncomingMessage) => void;
  readonly upgrade: (response: http.IncomingMessage, socket: net.Socket) => void;
  readonly data: (chunk: Buffer) => void;
  readonly end: () => void;
  readonly fail: (error: unknown) => void;
}

function oldReceiver(handler: OldHandler, abort: (reason: unknown) => void): Receiver {
  return {
    begin: () => handler.onConnect(abort),
    head: (response) =>
      handler.onHeaders(response.statusCode!, rawHeaders(response), () => {}, response.statusMessage!),
    upgrade: (response, socket) => handler.onUpgrade(response.statusCode!, rawHeaders(response), socket),
    data: (chunk) => handler.onData(chunk),
    end: () => handler.onComplete([]),
    fail: (error) => handler.onError(error),
  };
}

function newReceiver(handler: NewHandler, abort: (reason: unknown) => void): Receiver {
  const controller = { abort, pause() {}, resume() {}, rawHeaders: [] as Buffer[] };
  return {
    begin: () => handler.onRequestStart(controller, {}),
    head(response) {
      controller.rawHeaders = rawHeaders(response);
      handler.onResponseStart(controller, response.statusCode!, response.headers, response.statusMessage!);
    },
    upgrade(response, socket) {
      controller.rawHeaders = rawHeaders(response);
      handler.onRequestUpgrade(controller, response.statusCode!, response.headers, socket);
    },
    data: (chunk) => handler.onResponseData(controller, chunk),
    end: () => handler.onResponseEnd(controller, {}),
    fail: (error) => handler.onResponseError(controller, error),
  };
}

function rawHeaders(response: http.IncomingMessage): Buffer[] {
  return response.rawHeaders.map((text) => Buffer.from(text, "latin1"));
}
