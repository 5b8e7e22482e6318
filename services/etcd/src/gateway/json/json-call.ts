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
  jsonOfBinary,
  JsonParts,
  type ServerCall,
  Status,
  type StatusCode,
} from "@quorate/grpc";
import { OPERATOR_HEADER } from "@quorate/http";

import { JSON_TYPE, sendAnswer } from "../http-answer.ts";
import type { JsonMethod } from "./json-methods.ts";

/** The HTTP status for each gRPC status, as in grpc-gateway. */
const HTTP_STATUS: Readonly<Record<StatusCode, number>> = {
  0: 200,
  1: 499,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};

/** The headers of a call that has not failed. grpc-gateway passes on the header of the gRPC response behind it. */
const RESULT_HEADERS = { ...JSON_TYPE, "Grpc-Metadata-Content-Type": "application/grpc" };

/**
 * etcd sends each message in one piece, and Perl's Net::Etcd takes each chunk for a message. So the parts of a message
 * are held back until it is complete. Beyond this many characters they are sent as they come, to bound the memory.
 */
const WHOLE_CHARACTERS = 64 << 20;

/** HTTP headers that count as gRPC metadata even without the prefix `grpc-metadata-`. */
const METADATA_HEADERS = new Set(["authorization", OPERATOR_HEADER]);

export class JsonCall implements ServerCall {
  onCancel: (() => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;
  done = false;
  private readonly request: HttpRequest;
  private readonly response: HttpResponse;
  private readonly schema: JsonMethod["schema"];
  private readonly isStream: boolean;
  private readonly memory: SharedBudget;
  /** The message that is being sent in parts. */
  private parts: JsonParts | undefined;
  /** The text of that message so far, while it is held back. */
  private unsent: string | undefined;
  /** How much of `memory` this call has taken, for text that it holds back or that the client has not read yet. */
  private charged = 0;
  private onHandled: ((code: StatusCode) => void) | undefined;
  private held: PromiseWithResolvers<void> | undefined;

  /** @param memory - The budget for responses that clients have not read yet. All calls share it. */
  constructor(request: HttpRequest, response: HttpResponse, { schema }: JsonMethod, memory: SharedBudget) {
    this.request = request;
    this.response = response;
    this.schema = schema;
    this.isStream = schema.methodKind !== "unary";
    this.memory = memory;
    response.on("drain", () => {
      if (!this.done) this.onDrain?.();
    });
    response.on("close", () => {
      this.give(this.charged);
      if (this.done) return;
      this.settle(Status.cancelled);
      this.onCancel?.();
    });
  }

  /** Reports the start of the call now, and its end later. */
  reportTo(observer: CallObserver, path: string): void {
    if (this.done) return;
    const startedMs = performance.now();
    observer.onStarted(path, this);
    this.onHandled = (code) => observer.onHandled(path, code, performance.now() - startedMs);
  }

  get socket(): Socket {
    return this.request.socket;
  }

  metadata(name: string): string | undefined {
    const { headers } = this.request;
    const value = headers[`grpc-metadata-${name}`] ?? (METADATA_HEADERS.has(name) ? headers[name] : undefined);
    return Array.isArray(value) ? value[0] : value;
  }

  writableBytes(): number {
    return this.response.writableLength;
  }

  hold(): void {
    this.held ??= Promise.withResolvers();
  }

  release(): void {
    this.held?.resolve();
    this.held = undefined;
  }

  /** Resolves when the next request may be read. */
  async released(): Promise<void> {
    if (!this.done) await this.held?.promise;
  }

  /** Ends the call because of an error that its handler has not seen. */
  abort(code: StatusCode, message: string): void {
    if (this.done) return;
    this.finish(code, message);
    this.onCancel?.();
  }

  sendHeaders(): void {
    if (this.done || this.response.headersSent) return;
    this.response.writeHead(200, RESULT_HEADERS);
    this.response.flushHeaders();
  }

  send(bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    if (this.done) return;
    this.writeChunk(`${JSON.stringify({ result: this.decode(bytes, start, end) })}\n`);
  }

  beginMessage(length: number): void {
    if (this.done) return;
    this.parts = new JsonParts(this.schema.output, length);
    this.unsent = "";
    if (this.isStream) this.append('{"result":');
  }

  sendPart(part: Uint8Array): void {
    if (this.done || this.parts === undefined || part.length === 0) return;
    const text = this.parts.convert(part);
    const { isComplete } = this.parts;
    if (isComplete) this.parts = undefined;
    this.append(isComplete && this.isStream ? `${text}}\n` : text);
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
      this.charge(text.length);
      sendAnswer(this.response, 200, RESULT_HEADERS, text);
    });
  }

  finish(code: StatusCode, message: string = ""): void {
    if (this.done) return;
    this.settle(code);
    const { response, unsent } = this;
    if (code === Status.ok && unsent !== undefined) return sendAnswer(response, 200, RESULT_HEADERS, unsent);
    // An error object cannot follow half of a JSON object, so the response is cut off instead.
    if (this.parts !== undefined && unsent === undefined) return void response.destroy();
    if (response.headersSent && code === Status.ok) return void response.end();
    if (!this.isStream) return sendJsonError(response, code, message);
    const status = HTTP_STATUS[code];
    if (!response.headersSent) response.writeHead(status, JSON_TYPE);
    // etcd has `grpc_code` and `http_code` up to 3.5, and `code` since. There are clients for each.
    response.end(`${JSON.stringify({ error: { grpc_code: code, http_code: status, code, message } })}\n`);
  }

  /** Adds text to the message that is being sent in parts. A unary call holds its message back until it finishes. */
  private append(text: string): void {
    const { memory } = this;
    this.charge(text.length);
    const all = (this.unsent ?? "") + text;
    // A message is held back only while half of the budget is free, so that it never makes another call fail.
    const hasRoom = all.length <= WHOLE_CHARACTERS && memory.used <= memory.total / 2;
    const isDue = this.isStream && this.parts === undefined;
    this.unsent = this.unsent !== undefined && hasRoom && !isDue ? all : undefined;
    if (this.unsent !== undefined) return;
    this.writeChunk(all, () => this.give(all.length));
  }

  /**
   * Sends text as an HTTP chunk of its own, because clients such as etcd3gw parse each chunk as one message. Node 26
   * joins all writes of a tick into one chunk, unless the socket is corked already. They still leave in one system
   * call.
   */
  private writeChunk(text: string, onWritten?: () => void): void {
    this.sendHeaders();
    const { socket } = this.response;
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    this.response.write(text, onWritten);
  }

  private charge(amount: number): void {
    this.charged += amount;
    this.memory.charge(amount);
  }

  /**
   * Returns memory to the budget. A write can complete after the response has closed, which has returned everything.
   */
  private give(amount: number): void {
    const given = Math.min(amount, this.charged);
    this.charged -= given;
    this.memory.give(given);
  }

  private settle(code: StatusCode): void {
    this.done = true;
    this.release();
    this.onHandled?.(code);
  }

  private decode(bytes: Uint8Array, start: number, end: number): object {
    return jsonOfBinary(this.schema.output, bytes.subarray(start, end));
  }
}

/** Answers a unary call with an error. etcd has the text in `error` up to 3.5, and always in `message`. */
export function sendJsonError(response: HttpResponse, code: StatusCode, message: string): void {
  sendAnswer(response, HTTP_STATUS[code], JSON_TYPE, JSON.stringify({ error: message, message, code }));
}
