/** JSON-RPC 2.0: requests, notifications and batches. */

import { setImmediate as otherEvents } from "node:timers/promises";

import { hasMoreValues } from "@quorate/net";

import { CODES, invalidParams, RpcError, unknownMethod } from "./errors.ts";
import type { Method, Methods } from "./method.ts";
import { remedyFor } from "./missing-methods.ts";
import { Rejection } from "../pool/rejection.ts";

export interface DispatcherOptions {
  readonly methods: Methods;
  /** Called for a bug in this program. The client receives "internal error" without details. */
  readonly onBug: (method: string, error: unknown) => void;
  /** Called after each call. */
  readonly onCall?: (method: string, code: number) => void;
}

type Id = string | number | null;

interface Call {
  /** Undefined for a notification, which gets no response. */
  readonly id: Id | undefined;
  readonly method: string;
  readonly params: unknown;
}

/** Calls of a batch that are answered without letting other events run, and the time for them. */
const AT_ONCE = 50;
const AT_ONCE_MS = 10;
const BATCH = 1000;
/** JSON values of a request. They are parsed in one step. */
const VALUES = 200_000;
/** Length of the answers to a batch after which its further calls are refused. */
const RESPONSE_BYTES = 25 << 20;
const NO_CALLS: Methods = {};

export class Dispatcher {
  private readonly options: DispatcherOptions;

  constructor(options: DispatcherOptions) {
    this.options = options;
  }

  /**
   * Answers a request. Undefined if it needs no response.
   * @param client - The address of the client.
   * @param own - Further methods, for this connection only.
   */
  async answer(text: string, client: string, own: Methods = NO_CALLS): Promise<string | undefined> {
    if (hasMoreValues(text, VALUES)) {
      const reason = `a request may contain at most ${VALUES} JSON values: split it`;
      return failure(null, new RpcError(CODES.request, reason));
    }
    let request: unknown;
    try {
      request = JSON.parse(text);
    } catch {
      return failure(null, new RpcError(CODES.parse, "parse error"));
    }
    const response = await this.answerAll(request, client, own);
    // Messages to other nodes are written at the end of the turn. If a hash left first, a crash could lose its transaction.
    const calls: readonly unknown[] = Array.isArray(request) ? request : [request];
    if (calls.some((call) => readCall(call)?.method === "eth_sendRawTransaction"))
      await otherEvents();
    return response;
  }

  private async answerAll(
    request: unknown,
    client: string,
    own: Methods,
  ): Promise<string | undefined> {
    if (!Array.isArray(request)) return this.answerOne(request, client, own);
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
      const response = await this.answerOne(each, client, own);
      if (response === undefined) continue;
      responses.push(response);
      bytes += response.length;
    }
    return responses.length === 0 ? undefined : `[${responses.join(",")}]`;
  }

  private async answerOne(
    request: unknown,
    client: string,
    own: Methods,
  ): Promise<string | undefined> {
    const call = readCall(request);
    if (call === undefined) return failure(null, new RpcError(CODES.request, "invalid request"));
    const { id, method } = call;
    const { methods, onCall } = this.options;
    const implementation = lookUp(own, method) ?? lookUp(methods, method);
    try {
      if (implementation === undefined) throw unknownMethod(method, remedyFor(method));
      const result = await implementation(positional(call.params), client);
      onCall?.(method, 0);
      return id === undefined ? undefined : success(id, result);
    } catch (error) {
      const known = this.known(method, error);
      onCall?.(implementation === undefined ? "unknown" : method, known.code);
      return id === undefined ? undefined : failure(id, known);
    }
  }

  private known(method: string, error: unknown): RpcError {
    if (error instanceof RpcError) return error;
    if (error instanceof Rejection) return new RpcError(CODES.server, error.message);
    this.options.onBug(method, error);
    return new RpcError(CODES.internal, "internal error");
  }
}

/** Only methods, not what every object inherits. */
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
