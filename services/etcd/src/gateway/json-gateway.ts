/**
 * etcd's gRPC services as JSON over HTTP/1.1: `POST /v3/kv/range` and so on, as Patroni and APISIX use them. The requests
 * go to the same handlers as those over gRPC.
 */

import type { IncomingMessage, ServerResponse } from "node:http";

import type { SharedBudget } from "@quorate/net";
import {
  type CallObserver,
  fromJson,
  type GrpcServer,
  parseJson,
  ProtobufError,
  Status,
} from "@quorate/grpc";
import { hasMoreValues } from "@quorate/net";

import { JsonCall } from "./json-call.ts";
import { ETCD_NAMES, JSON_METHODS, type JsonMethod } from "./json-methods.ts";
import { STREAMS } from "./method-types.ts";

const PREFIX = /^\/v3(?:beta)?\//;
/** Maximum number of requests in the body of a stream. They are handled in one step. */
const MOST_REQUESTS = 1000;
/** Maximum number of JSON values in a body. They are parsed and converted in one step, which delays heartbeats. */
const MOST_VALUES = 50_000;
/** Raises that maximum with the operations of a transaction: a comparison and a request in each branch, with all fields. */
const VALUES_PER_OPERATION = 40;

export interface JsonLimits {
  /** Maximum length of a request in JSON. */
  readonly requestBytes: number;
  /** Maximum number of operations in a transaction. */
  readonly maxTxnOps: number;
}

export class JsonGateway {
  private readonly server: GrpcServer;
  private readonly requestBytes: number;
  private readonly mostValues: number;
  private readonly observer: CallObserver;

  constructor(server: GrpcServer, { requestBytes, maxTxnOps }: JsonLimits, observer: CallObserver) {
    this.server = server;
    this.requestBytes = requestBytes;
    this.mostValues = Math.max(MOST_VALUES, VALUES_PER_OPERATION * maxTxnOps);
    this.observer = observer;
  }

  methodAt(path: string): JsonMethod | undefined {
    return PREFIX.test(path) ? JSON_METHODS.get(path.replace(PREFIX, "")) : undefined;
  }

  /** Answers a request for a method. */
  async handle(
    { path, request: requestCodec, response: responseCodec }: JsonMethod,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { unary, stream } = this.server.routeAt(path)!;
    const call = new JsonCall(
      request,
      response,
      responseCodec,
      stream !== undefined,
      this.server.queuedResponses,
    );
    // A web page could otherwise write to a node on its visitor's machine.
    if (request.headers.origin !== undefined) {
      return call.finish(Status.permissionDenied, "web pages cannot use this port");
    }
    const body = await bodyOf(request, this.requestBytes, this.server.partialMessages);
    if (body === undefined) {
      // Some clients read the response only after they have sent everything.
      request.resume();
      return call.finish(Status.invalidArgument, "etcdserver: request is too large");
    }
    try {
      if (hasMoreValues(body, this.mostValues)) {
        throw new SyntaxError(
          `a body may contain at most ${this.mostValues} JSON values: split the request, or use gRPC`,
        );
      }
      const text = body === "" ? "{}" : body;
      const texts = STREAMS.get(path) === "bidi_stream" ? splitObjects(text) : [text];
      const messages = texts.map((each) => {
        return requestCodec.toBytes(fromJson(requestCodec, parseJson(each), ETCD_NAMES));
      });
      // As in etcd, a request that cannot be converted is not counted.
      call.reportTo(this.observer, path);
      if (unary !== undefined) return unary(call, messages[0]!);
      const handler = stream!(call);
      for (const message of messages) if (!call.done) handler.onMessage(message);
      handler.onEnd();
    } catch (error) {
      if (!(error instanceof SyntaxError || error instanceof ProtobufError)) throw error;
      call.finish(Status.invalidArgument, error.message);
    }
  }
}

/** The body as text; undefined if it is longer than `limit`, or than the memory for incomplete requests allows. */
async function bodyOf(
  request: IncomingMessage,
  limit: number,
  memory: SharedBudget,
): Promise<string | undefined> {
  const chunks: Buffer[] = [];
  let length = 0;
  // The response can still be sent if the rest is not read.
  const body = request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  try {
    for await (const chunk of body) {
      if (length + chunk.length > limit || !memory.take(chunk.length, length)) return undefined;
      length += chunk.length;
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  } finally {
    memory.give(length);
  }
}

/**
 * Splits a text after each outermost JSON object. The parts are not validated.
 * @throws SyntaxError if there are too many.
 */
function splitObjects(text: string): readonly string[] {
  const parts: string[] = [];
  let start = 0;
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < text.length && parts.length <= MOST_REQUESTS; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === "\\" ? 1 : 0;
    else if (character === "{") depth++;
    else if (character === "}" && --depth === 0) {
      parts.push(text.slice(start, at + 1));
      start = at + 1;
    }
  }
  if (parts.length > MOST_REQUESTS) {
    throw new SyntaxError(`a body may contain at most ${MOST_REQUESTS} requests`);
  }
  const rest = text.slice(start);
  return rest.trim() === "" ? parts : [...parts, rest];
}
