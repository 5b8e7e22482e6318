/**
 * Connects Node's own `fetch` to the simulated network.
 *
 * We leave the global function alone, and replace the layer below it: the dispatcher, which opens connections. So a
 * fake `fetch` keeps working, a library that saved the real one is simulated too, and redirects, signals and errors
 * behave exactly as in production.
 */

import { performance } from "node:perf_hooks";

import { AppHost } from "./app-host.ts";
import { type AppProcess, currentProcess } from "./app-process.ts";
import { escape } from "./escapes.ts";
import { Exchange, type Receiver } from "./http.ts";
import { mainGlobal, type Patches } from "./patches.ts";

/** A request, as `fetch` passes it to the dispatcher. */
interface Dispatched {
  readonly origin: string | URL;
  readonly path: string;
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array> | string | Uint8Array | null | undefined;
}

/** The callbacks of `fetch` up to Node 25. */
interface OldHandler {
  onConnect(abort: (reason: unknown) => void): void;
  onHeaders(status: number, headers: Buffer[], resume: () => void, statusText: string): void;
  onData(chunk: Buffer): void;
  onComplete(trailers: Buffer[]): void;
  onError(error: unknown): void;
}

/** The callbacks of `fetch` since Node 26. */
interface NewHandler {
  onRequestStart(controller: object, context: object): void;
  onResponseStart(controller: object, status: number, headers: object, statusText: string): void;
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
      const url = new URL(request.origin).origin + request.path;
      const { hostname } = new URL(url);
      for (const [name, node] of process.world.nodes) {
        if (node instanceof AppHost && name.toLowerCase() === hostname)
          return dispatch(process, node, url, request, handler as OldHandler | NewHandler);
      }
      // undici's `MockAgent` is a fake, like a replaced `fetch`.
      if ("isMockActive" in dispatcher) return original();
      throw escape(process, "a socket", `fetch ${url}`);
    });
  }
}

function dispatch(
  process: AppProcess,
  host: AppHost<unknown>,
  url: string,
  { method, headers, body }: Dispatched,
  handler: OldHandler | NewHandler,
): boolean {
  const abort = (reason: unknown): void => {
    // Node also aborts a response that was garbage collected unread. The seed does not decide when, and no host does it.
    if (currentProcess() !== undefined) exchange.fail(reason);
  };
  const { begin, ...receiver } =
    "onRequestStart" in handler ? newReceiver(handler, abort) : oldReceiver(handler, abort);
  const exchange = new Exchange(process, `${method} ${url}`, {
    ...receiver,
    end() {
      // Node records the timing of each request, and starts an immediate once it holds 250 records. That would be an
      // extra step of some host, which depends on earlier runs.
      performance.clearResourceTimings();
      receiver.end();
    },
  });
  begin();
  bytesOf(body).then((bytes) => exchange.send(host.server, { url, method, headers, body: bytes }), abort);
  return true;
}

async function bytesOf(body: Dispatched["body"]): Promise<Buffer> {
  if (typeof body === "string" || ArrayBuffer.isView(body)) return Buffer.from(body);
  const chunks: Uint8Array[] = [];
  for await (const chunk of body ?? []) chunks.push(chunk);
  return Buffer.concat(chunks);
}

type Starting = Receiver & { readonly begin: () => void };

function oldReceiver(handler: OldHandler, abort: (reason: unknown) => void): Starting {
  return {
    begin: () => handler.onConnect(abort),
    head: ({ status, headers, statusText }) => handler.onHeaders(status, rawHeaders(headers), () => {}, statusText),
    data: (chunk) => handler.onData(chunk),
    end: () => handler.onComplete([]),
    fail: (error) => handler.onError(error),
  };
}

function newReceiver(handler: NewHandler, abort: (reason: unknown) => void): Starting {
  const controller = { abort, pause() {}, resume() {}, rawHeaders: [] as Buffer[] };
  return {
    begin: () => handler.onRequestStart(controller, {}),
    head({ status, headers, statusText }) {
      controller.rawHeaders = rawHeaders(headers);
      handler.onResponseStart(controller, status, Object.fromEntries(headers), statusText);
    },
    data: (chunk) => handler.onResponseData(controller, chunk),
    end: () => handler.onResponseEnd(controller, {}),
    fail: (error) => handler.onResponseError(controller, error),
  };
}

function rawHeaders(headers: Headers): Buffer[] {
  return [...headers].flat().map((text) => Buffer.from(text, "latin1"));
}
