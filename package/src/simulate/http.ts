/**
 * HTTP between simulated hosts. A request is one message. Its response is one message too, or several if the server
 * streams it, so both suffer the faults of any other message. If one is lost, the connection breaks, and the client
 * cannot tell whether the server has executed the request.
 */

import type { AppProcess } from "./app-process.ts";
import type { HttpHandler } from "./interfaces.ts";
import type { Envelope } from "./messaging.ts";

/** The client's side of an exchange. It gets the head, the body's chunks and the end, or at any point a failure. */
export interface Receiver {
  readonly head: (response: Pick<Response, "status" | "statusText" | "headers">) => void;
  readonly data: (chunk: Buffer) => void;
  readonly end: () => void;
  readonly fail: (error: unknown) => void;
}

interface SentRequest {
  readonly url: string;
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body: Buffer;
}

/** A piece of a response, with its text for the timeline. */
interface Part {
  readonly text: string;
  readonly deliver: () => void;
}

/** How long a client takes to notice a lost message. Node's `fetch` waits as long for a connection. */
const LOSS_MS = 10_000;
/** How long Node's `fetch` waits for a server that sends nothing. */
const SILENCE_MS = 300_000;
/** The timeline shows this many bytes of a body. */
const SHOWN_BYTES = 80;

/** The HTTP server of one process. */
export class HttpServer {
  readonly process: AppProcess;
  private handler: HttpHandler | undefined;
  /** The requests that arrived before the host set its handler. */
  private readonly early: (() => void)[] = [];

  constructor(process: AppProcess) {
    this.process = process;
  }

  get isListening(): boolean {
    return this.handler !== undefined;
  }

  listen(handler: HttpHandler): void {
    if (typeof handler !== "function") throw new TypeError("serve needs a function, as in serve(app.fetch)");
    if (this.isListening)
      throw new TypeError(`${this.process.name} already serves HTTP; give each server its own host`);
    this.handler = handler;
    for (const accept of this.early.splice(0)) this.process.after(0, accept);
  }

  /** Calls `respond` as soon as there is a handler. */
  accept(respond: (handler: HttpHandler) => void): void {
    if (this.handler === undefined) this.early.push(() => this.accept(respond));
    else respond(this.handler);
  }
}

/** One request and its response, on a connection of their own. */
export class Exchange {
  private readonly client: AppProcess;
  /** The method and the URL. */
  private readonly title: string;
  private readonly receiver: Receiver;
  private server: AppProcess | undefined;
  /** Aborts the server's `request.signal` when the client has gone. */
  private readonly hangUp = new AbortController();
  private isOver = false;
  /** Removes the exchange's timers and crash listeners. */
  private readonly cleanups: (() => void)[] = [];
  private cancelSilence: () => void = () => {};

  /** The parts that the server has produced in its current step. They travel together. */
  private unsent: Part[] = [];
  private hasSentAll = false;
  /** The response's messages are numbered, because they may overtake each other, whereas TCP delivers in order. */
  private sent = 0;
  private delivered = 0;
  private readonly arrived = new Map<number, readonly Part[]>();

  constructor(client: AppProcess, title: string, receiver: Receiver) {
    this.client = client;
    this.title = title;
    this.receiver = receiver;
  }

  send(http: HttpServer, request: SentRequest): void {
    const { client } = this;
    if (this.isOver || !client.isAlive) return;
    const server = (this.server = http.process);
    const text = `${this.title} ${shown(request.body)}`.trimEnd();
    this.post(client, server, "requests", text, () => {
      client.world.note(server.name, `receives from ${client.name}: ${text}`, "message");
      http.accept((handler) => void this.respond(handler, request).catch((error: unknown) => this.onError(error)));
    });
    if (!server.isAlive)
      return this.breakAfter(this.noticeMs(server, client), "ECONNREFUSED", `${server.name} is down`);
    this.awaitServer();
    const onCrash = (): void => {
      if (!this.hasSentAll)
        this.breakAfter(this.noticeMs(server, client), "UND_ERR_SOCKET", `${server.name} has crashed`);
    };
    this.cleanups.push(
      server.onCrash(onCrash),
      client.onCrash(() => this.close()),
    );
  }

  /** Ends the exchange with an error for the client. A request that has left may still be executed. */
  fail(error: unknown): void {
    if (this.isOver) return;
    const { world, name } = this.client;
    world.note(name, `gives up ${this.title}: ${(error as Partial<Error> | undefined)?.message ?? "aborted"}`);
    this.close();
    this.receiver.fail(error);
  }

  private async respond(handler: HttpHandler, { url, method, headers, body }: SentRequest): Promise<void> {
    const { receiver } = this;
    const { signal } = this.hangUp;
    const request = new Request(url, { method, headers, signal, ...(body.length > 0 && { body }) });
    request.headers.set("host", new URL(url).host);
    const response = await handler(request);
    if (typeof (response as Partial<Response> | undefined)?.status !== "number")
      throw new TypeError(`the handler must return a Response, but did not for ${this.title}`);
    const head = { status: response.status, statusText: response.statusText, headers: new Headers(response.headers) };
    this.write(String(head.status), () => receiver.head(head));
    const reader = response.body?.getReader();
    const cancel = (): void => void reader?.cancel().catch(() => {});
    if (signal.aborted || method === "HEAD") cancel();
    else signal.addEventListener("abort", cancel);
    try {
      for (let next = await reader?.read(); next?.done === false; next = await reader?.read()) {
        const chunk = Buffer.from(next.value as Uint8Array);
        if (chunk.length > 0) this.write(shown(chunk), () => receiver.data(chunk));
      }
      this.write("", () => {
        this.close();
        receiver.end();
      });
    } catch (error) {
      // The handler has returned, so it cannot catch an error of its stream. A real server closes the connection.
      const broken = socketError("UND_ERR_SOCKET", `${this.server!.name} has broken off its response`);
      this.write(`(broken off: ${String(error)})`, () => this.fail(broken));
    }
    this.server!.after(0, () => (this.hasSentAll = true));
  }

  /** Fails the run with a handler's error, unless the handler has only obeyed its request's signal. */
  private onError(error: unknown): void {
    const isAbort = this.hangUp.signal.aborted && (error as Partial<Error> | undefined)?.name === "AbortError";
    if (!isAbort) this.server!.fail(error);
  }

  private write(text: string, deliver: () => void): void {
    if (this.unsent.push({ text, deliver }) === 1) this.server!.after(0, () => this.flush());
  }

  private flush(): void {
    const [parts, number, server] = [this.unsent, this.sent++, this.server!];
    this.unsent = [];
    const text =
      parts
        .map((part) => part.text)
        .join(" ")
        .trim() || "end of the response";
    this.post(server, this.client, `answers ${this.client.name}:`, text, () => {
      if (this.isOver) return;
      server.world.note(this.client.name, `gets the answer of ${server.name}: ${text}`, "message");
      this.awaitServer();
      this.arrived.set(number, parts);
      this.deliverInOrder();
    });
  }

  private deliverInOrder(): void {
    while (this.arrived.has(this.delivered)) {
      for (const part of this.arrived.get(this.delivered)!) if (!this.isOver) part.deliver();
      this.arrived.delete(this.delivered++);
    }
  }

  private post(from: AppProcess, to: AppProcess, verb: string, text: string, deliver: () => void): void {
    const isCut = isLinkCut(from, to);
    from.world.note(from.name, `${verb} ${text}${isCut ? " (lost)" : ""}`, "message");
    from.send(to.name, { type: "http", body: text, to, deliver } satisfies Envelope);
    if (isCut) this.breakAfter(LOSS_MS, "ETIMEDOUT", `the connection to ${this.server!.name} timed out`);
  }

  private awaitServer(): void {
    this.cancelSilence();
    const giveUp = (): void =>
      this.fail(socketError("UND_ERR_HEADERS_TIMEOUT", `${this.server!.name} has sent nothing for 300 s`));
    this.cancelSilence = this.client.after(SILENCE_MS, giveUp);
  }

  private breakAfter(ms: number, code: string, message: string): void {
    if (!this.isOver) this.cleanups.push(this.client.after(ms, () => this.fail(socketError(code, message))));
  }

  /** Returns how long one end takes to notice that the other has closed the connection. */
  private noticeMs(from: AppProcess, to: AppProcess): number {
    return isLinkCut(from, to) ? LOSS_MS : from.world.latencies.longestMs;
  }

  private close(): void {
    const { client, server } = this;
    this.isOver = true;
    this.cancelSilence();
    for (const cleanup of this.cleanups.splice(0)) cleanup();
    if (!this.hasSentAll) server?.after(this.noticeMs(client, server), () => this.hangUp.abort());
  }
}

function isLinkCut(from: AppProcess, to: AppProcess): boolean {
  return from.world.simulation.opensAt(from.name, to.name) === Infinity;
}

function socketError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

function shown(bytes: Buffer): string {
  const text = bytes.toString("utf8", 0, SHOWN_BYTES).replaceAll(/\p{Cc}+/gu, " ");
  return bytes.length > SHOWN_BYTES ? `${text}…` : text;
}
