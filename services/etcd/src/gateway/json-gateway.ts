/**
 * etcd's gRPC services as JSON over HTTP/1.1: `POST /v3/kv/range` and so on, as Patroni and APISIX use them. The requests
 * go to the same handlers as those over gRPC.
 */

import type { IncomingMessage, ServerResponse } from "node:http";

import type { SharedBudget } from "@quorate/net";
import { fromJson, type GrpcServer, parseJson, ProtobufError, Status } from "@quorate/grpc";

import { JsonCall } from "./json-call.ts";
import { ETCD_NAMES, JSON_METHODS, type JsonMethod } from "./json-methods.ts";

const PREFIX = /^\/v3(?:beta)?\//;

export class JsonGateway {
  private readonly server: GrpcServer;
  private readonly requestBytes: number;

  /** @param requestBytes - Maximum length of a request in JSON. */
  constructor(server: GrpcServer, requestBytes: number) {
    this.server = server;
    this.requestBytes = requestBytes;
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
      const json = parseJson(body === "" ? "{}" : body);
      const message = requestCodec.toBytes(fromJson(requestCodec, json, ETCD_NAMES));
      if (unary !== undefined) return unary(call, message);
      const handler = stream!(call);
      handler.onMessage(message);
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
