/** Parses JSON-RPC 2.0 requests, notifications and batches, and dispatches them to their methods. */

import { setImmediate as otherEvents } from "node:timers/promises";

import { hasMoreValues, heapPart, SharedBudget } from "@quorate/net";

import { SkippedBlock } from "../chain/chain.ts";
import { CODES, invalidParams, RpcError, unknownMethod } from "./errors.ts";
import type { Method, Methods } from "./method.ts";
import { remedyFor } from "./missing-methods.ts";
import { Rejection } from "../pool/rejection.ts";

export interface DispatcherOptions {
  readonly methods: Methods;
  /** Called when a method fails with an unexpected error. The client receives "internal error" without details. */
  readonly onBug: (method: string, error: unknown) => void;
  /** Called after each call with its error code, or with 0 if it succeeded. */
  readonly onCall?: (method: string, code: number) => void;
  /** Memory for the long requests that are in progress. The default is half of the heap. */
  readonly requestsBytes?: number;
}

/** The client that has sent a request. */
export interface Caller {
  /** The client's IP address. */
  readonly address?: string;
  /** A signal that aborts when the client's connection has closed. */
  readonly signal?: AbortSignal;
  /** Extra methods that exist only on the client's connection. */
  readonly methods?: Methods;
}

type Id = string | number | null;

interface Call {
  /** The request's id. It is undefined for a notification, which gets no response. */
  readonly id: Id | undefined;
  readonly method: string;
  readonly params: unknown;
}

/** A batch yields to the event loop after this many calls, or after `AT_ONCE_MS`, whichever comes first. */
const AT_ONCE = 50;
const AT_ONCE_MS = 10;
const BATCH = 1000;
/**
 * Maximum number of JSON values in one request. Parsing cannot be interrupted, so this bounds how long a request blocks
 * the node.
 */
const VALUES = 200_000;
/** Estimated memory of a parsed JSON value, and of a character, which is in the text and in a parsed string. */
const VALUE_BYTES = 64;
const CHARACTER_BYTES = 2;
/** Requests up to this length need no share of the memory, so that they still work when long ones have used it up. */
const SHORT_LENGTH = 16 << 10;
/** Once a batch's responses exceed this size, its remaining calls are refused. */
const RESPONSE_BYTES = 25 << 20;
const NO_CALLS: Methods = {};

export class Dispatcher {
  private readonly options: DispatcherOptions;
  private readonly memory: SharedBudget;

  constructor(options: DispatcherOptions) {
    this.options = options;
    this.memory = new SharedBudget(options.requestsBytes ?? heapPart(1 / 2));
  }

  /** Answers a request or a batch. Returns undefined if no response is needed. */
  async answer(text: string, caller: Caller = {}): Promise<string | undefined> {
    if (hasMoreValues(text, VALUES)) {
      const reason = `a request may contain at most ${VALUES} JSON values: split it`;
      return failure(null, new RpcError(CODES.request, reason));
    }
    if (text.length <= SHORT_LENGTH) return this.answerText(text, caller);
    // A parsed request stays in the heap while its calls wait for their turn. A value has at least two characters.
    const bytes = Math.min(text.length / 2, VALUES) * VALUE_BYTES + text.length * CHARACTER_BYTES;
    if (!this.memory.take(bytes, 0)) {
      return failure(null, new RpcError(-32_005, "too many large requests are in progress: try again"));
    }
    try {
      return await this.answerText(text, caller);
    } finally {
      this.memory.give(bytes);
    }
  }

  private async answerText(text: string, caller: Caller): Promise<string | undefined> {
    let request: unknown;
    try {
      request = JSON.parse(text);
    } catch {
      return failure(null, new RpcError(CODES.parse, "parse error"));
    }
    const response = await this.answerAll(request, caller);
    // Before acknowledging a transaction, wait until this event-loop iteration has sent it to the other nodes.
    // Otherwise a crash could lose a transaction whose hash the client already has.
    const calls: readonly unknown[] = Array.isArray(request) ? request : [request];
    if (calls.some((call) => readCall(call)?.method === "eth_sendRawTransaction")) await otherEvents();
    return response;
  }

  private async answerAll(request: unknown, caller: Caller): Promise<string | undefined> {
    if (!Array.isArray(request)) return this.answerOne(request, caller);
    if (request.length === 0) return failure(null, new RpcError(CODES.request, "empty batch"));
    if (request.length > BATCH) {
      return failure(null, new RpcError(CODES.request, "batch too large"));
    }
    const responses: string[] = [];
    let bytes = 0;
    let dueMs = performance.now() + AT_ONCE_MS;
    for (const [i, each] of (request as unknown[]).entries()) {
      if (i % AT_ONCE === AT_ONCE - 1 || performance.now() > dueMs) {
        await otherEvents();
        dueMs = performance.now() + AT_ONCE_MS;
      }
      if (bytes > RESPONSE_BYTES) {
        const { id } = readCall(each) ?? { id: null };
        const error = new RpcError(-32_003, "response too large");
        if (id !== undefined) responses.push(failure(id, error));
        continue;
      }
      const response = await this.answerOne(each, caller);
      if (response === undefined) continue;
      responses.push(response);
      bytes += response.length;
    }
    return responses.length === 0 ? undefined : `[${responses.join(",")}]`;
  }

  private async answerOne(request: unknown, caller: Caller): Promise<string | undefined> {
    const call = readCall(request);
    if (call === undefined) return failure(null, new RpcError(CODES.request, "invalid request"));
    const { id, method } = call;
    const { methods, onCall } = this.options;
    const implementation = lookUp(caller.methods ?? NO_CALLS, method) ?? lookUp(methods, method);
    try {
      if (implementation === undefined) throw unknownMethod(method, remedyFor(method));
      const result = await implementation(positional(call.params), caller.address, caller.signal);
      onCall?.(method, 0);
      return id === undefined ? undefined : success(id, result);
    } catch (error) {
      if (caller.signal?.aborted === true && error === caller.signal.reason) return undefined;
      const known = this.known(method, error);
      onCall?.(implementation === undefined ? "unknown" : method, known.code);
      return id === undefined ? undefined : failure(id, known);
    }
  }

  private known(method: string, error: unknown): RpcError {
    if (error instanceof RpcError) return error;
    if (error instanceof Rejection || error instanceof SkippedBlock) return new RpcError(CODES.server, error.message);
    this.options.onBug(method, error);
    return new RpcError(CODES.internal, "internal error");
  }
}

/** Looks up a method by name, ignoring inherited properties such as `constructor`. */
function lookUp(methods: Methods, name: string): Method | undefined {
  return Object.hasOwn(methods, name) ? methods[name] : undefined;
}

function readCall(request: unknown): Call | undefined {
  if (typeof request !== "object" || request === null) return undefined;
  const { id, method, params } = request as Readonly<Record<string, unknown>>;
  const isId = id === undefined || id === null || typeof id === "string" || typeof id === "number";
  return isId && typeof method === "string" ? { id, method, params } : undefined;
}

function positional(params: unknown): readonly unknown[] {
  if (params === undefined || params === null) return [];
  if (!Array.isArray(params)) throw invalidParams("non-array args");
  return params;
}

function success(id: Id, result: unknown): string {
  return `{"jsonrpc":"2.0","id":${JSON.stringify(id)},"result":${JSON.stringify(result ?? null)}}`;
}

function failure(id: Id, { code, message, data }: RpcError): string {
  return JSON.stringify({ jsonrpc: "2.0", id, error: { code, message, data } });
}
