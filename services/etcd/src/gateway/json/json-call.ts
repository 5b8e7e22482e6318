/**
 * A call that arrived through the JSON gateway. It implements `ServerCall`, so the same handlers serve it as calls over
 * gRPC. A streaming response has one JSON object per line.
 */

import type { Socket } from "node:net";

import type { SharedBudget } from "@quorate/net";
import {
  type CallObserver,
  type HttpRequest,
  type HttpResponse,
  JsonParts,
  type MessageCodec,
  type ServerCall,
  Status,
  type StatusCode,
  toJson,
} from "@quorate/grpc";
import { OPERATOR_HEADER } from "@quorate/http";

import { ETCD_NAMES } from "./json-methods.ts";

/** The HTTP status for each gRPC status, as in grpc-gateway. */
const HTTP_STATUS: Readonly<Record<StatusCode, number>> = {
  0: 200,
  1: 408,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 412,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};

const JSON_TYPE = { "content-type": "application/json" };

/** HTTP headers that count as gRPC metadata even without the prefix `grpc-metadata-`. */
const PASSED = new Set(["authorization", OPERATOR_HEADER]);

export class JsonCall implements ServerCall {
  onCancel: (() => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;
  done = false;
  private readonly request: HttpRequest;
  private readonly response: HttpResponse;
  private readonly codec: MessageCodec<object>;
  private readonly isStream: boolean;
  private readonly memory: SharedBudget;
  /** The message that is being sent in parts. */
  private parts: JsonParts | undefined;
  private onHandled: ((code: StatusCode) => void) | undefined;
  private held: Promise<void> | undefined;
  private onRelease: (() => void) | undefined;

  /** @param memory - The budget for responses that clients have not read yet. All calls share it. */
  constructor(
    request: HttpRequest,
    response: HttpResponse,
    codec: MessageCodec<object>,
    isStream: boolean,
    memory: SharedBudget,
  ) {
    this.request = request;
    this.response = response;
    this.codec = codec;
    this.isStream = isStream;
    this.memory = memory;
    response.on("drain", () => {
      if (!this.done) this.onDrain?.();
    });
    response.on("close", () => {
      if (this.done) return;
      this.settle(Status.cancelled);
      this.onCancel?.();
    });
  }

  /** Reports the start of the call now, and its end later. */
  reportTo(observer: CallObserver, path: string): void {
    if (this.done) return;
    const startedMs = performance.now();
    observer.onStarted(path);
    this.onHandled = (code) => observer.onHandled(path, code, performance.now() - startedMs);
  }

  get socket(): Socket {
    return this.request.socket;
  }

  metadata(name: string): string | undefined {
    const { headers } = this.request;
    const value = headers[`grpc-metadata-${name}`] ?? (PASSED.has(name) ? headers[name] : undefined);
    return Array.isArray(value) ? value[0] : value;
  }

  writableBytes(): number {
    return this.response.writableLength;
  }

  hold(): void {
    this.held ??= new Promise((resolve) => (this.onRelease = resolve));
  }

  release(): void {
    this.held = undefined;
    this.onRelease?.();
  }

  /** Resolves when the next request may be read. */
  async released(): Promise<void> {
    if (!this.done) await this.held;
  }

  /** Ends the call because of an error that its handler has not seen. */
  abort(code: StatusCode, message: string): void {
    if (this.done) return;
    this.finish(code, message);
    this.onCancel?.();
  }

  sendHeaders(): void {
    if (this.done || this.response.headersSent) return;
    this.response.writeHead(200, JSON_TYPE);
    this.response.flushHeaders();
  }

  send(bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    if (this.done) return;
    this.sendHeaders();
    this.response.write(`${JSON.stringify({ result: this.decode(bytes, start, end) })}\n`);
  }

  beginMessage(length: number): void {
    if (this.done) return;
    this.sendHeaders();
    this.parts = new JsonParts(this.codec, length, ETCD_NAMES);
    if (this.isStream) this.response.write('{"result":');
  }

  sendPart(part: Uint8Array): void {
    if (this.done || this.parts === undefined || part.length === 0) return;
    const text = this.parts.convert(part);
    const { isComplete } = this.parts;
    if (isComplete) this.parts = undefined;
    this.response.write(isComplete && this.isStream ? `${text}}\n` : text);
  }

  get isBackedUp(): boolean {
    // Node assigns the socket to this response only after earlier responses on the same connection are sent. So a
    // missing socket means that the client is behind with reading.
    return this.response.socket === null || !this.memory.allows(0, 0);
  }

  whenRoom(respond: () => void): void {
    if (this.isBackedUp) this.finish(Status.unavailable, "the client does not read its responses");
    else respond();
  }

  respond(bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    if (this.done) return;
    this.whenRoom(() => {
      this.settle(Status.ok);
      const text = JSON.stringify(this.decode(bytes, start, end));
      this.memory.charge(text.length);
      this.response.once("close", () => this.memory.give(text.length));
      this.response.writeHead(200, JSON_TYPE).end(text);
    });
  }

  finish(code: StatusCode, message: string = ""): void {
    if (this.done) return;
    this.settle(code);
    const { response, isStream } = this;
    // An error object cannot follow half of a JSON object, so the response is cut off instead.
    if (this.parts !== undefined) return void response.destroy();
    if (response.headersSent && code === Status.ok) return void response.end();
    const status = HTTP_STATUS[code];
    if (!response.headersSent) response.writeHead(status, JSON_TYPE);
    const error = isStream
      ? { error: { grpc_code: code, http_code: status, message } }
      : { error: message, message, code };
    response.end(`${JSON.stringify(error)}\n`);
  }

  private settle(code: StatusCode): void {
    this.done = true;
    this.release();
    this.onHandled?.(code);
  }

  private decode(bytes: Uint8Array, start: number, end: number): object {
    return toJson(this.codec, this.codec.decode(bytes, start, end), ETCD_NAMES);
  }
}
