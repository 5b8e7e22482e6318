/**
 * etcd's gRPC services as JSON over HTTP: `POST /v3/kv/range` and so on, as Patroni and APISIX use them. The requests
 * go to the same handlers as those over gRPC.
 */

import { setImmediate } from "node:timers/promises";

import {
  binaryOfJson,
  type CallHandler,
  type CallObserver,
  type GrpcServer,
  type HttpRequest,
  type HttpResponse,
  parseJson,
  ProtobufError,
  Status,
} from "@quorate/grpc";
import { hasMoreValues, heapPart } from "@quorate/net";

import { JsonCall } from "./json-call.ts";
import { JSON_METHODS, type JsonMethod } from "./json-methods.ts";
import { requestsIn } from "./json-requests.ts";
import { allowsOrigin } from "../web-access.ts";

/** The beginning of all paths of the JSON gateway. */
export const GATEWAY_PREFIX: RegExp = /^\/v3(?:beta)?\//;
/** Number of requests of one stream that are handled before yielding to the event loop. */
const STEP_REQUESTS = 1000;
/**
 * Maximum number of JSON values in a request. Parsing and converting them blocks the event loop, which delays
 * heartbeats.
 */
const MAX_VALUES = 50_000;
/**
 * If transactions may have very many operations, the limit on JSON values per request rises above `MAX_VALUES`. It
 * then allows this many values per operation. That is enough for one comparison and one request in each branch, with
 * all their fields.
 */
const VALUES_PER_OPERATION = 40;
/** However many operations are allowed, a request must fit into a quarter of the heap, at 512 bytes for each value. */
const HEAP_VALUES = Math.floor(heapPart(1 / 4) / 512);

export interface JsonLimits {
  /** Maximum length of a request in JSON. */
  readonly requestBytes: number;
  /** Maximum number of operations in a transaction. */
  readonly maxTxnOps: number;
  /**
   * Maximum number of running calls; further calls wait. As in etcd, all JSON calls together count as one connection.
   */
  readonly maxConcurrentStreams: number;
}

export class JsonGateway {
  readonly requestBytes: number;
  private readonly server: GrpcServer;
  private readonly maxValues: number;
  private readonly observer: CallObserver;
  private readonly origins: readonly string[];
  /**
   * Number of further calls that may begin now. Once it is 0, calls queue in `waiting` in the order of their arrival.
   */
  private free: number;
  private readonly waiting = new Set<() => void>();

  constructor(
    server: GrpcServer,
    { requestBytes, maxTxnOps, maxConcurrentStreams }: JsonLimits,
    observer: CallObserver,
    origins: readonly string[],
  ) {
    this.origins = origins;
    this.server = server;
    this.requestBytes = requestBytes;
    this.maxValues = Math.max(MAX_VALUES, Math.min(VALUES_PER_OPERATION * maxTxnOps, HEAP_VALUES));
    this.observer = observer;
    this.free = maxConcurrentStreams;
  }

  methodAt(url: string = ""): JsonMethod | undefined {
    const [path = ""] = url.split("?", 1);
    return GATEWAY_PREFIX.test(path) ? JSON_METHODS.get(path.replace(GATEWAY_PREFIX, "")) : undefined;
  }

  /** Answers a request for a method. */
  async handle(method: JsonMethod, request: HttpRequest, response: HttpResponse): Promise<void> {
    const call = new JsonCall(request, response, method, this.server.queuedResponses);
    // Refuse foreign origins, because any web page could otherwise write to a node on its visitor's machine.
    const { origin } = request.headers;
    if (origin !== undefined && !allowsOrigin(this.origins, origin)) {
      return call.finish(Status.permissionDenied, "web pages cannot use this port");
    }
    await this.admit(response);
    try {
      await this.serve(method, call, request);
    } catch (error) {
      if (request.readableAborted) return void response.destroy();
      if (!(error instanceof SyntaxError || error instanceof ProtobufError)) throw error;
      call.abort(Status.invalidArgument, error.message);
    }
    // Drain the rest of the body, because some clients read the response only after they have sent everything.
    request.resume();
  }

  /**
   * Resolves when the call may begin under the concurrency limit. It never resolves if the client disconnects first.
   */
  private admit(response: HttpResponse): Promise<void> {
    return new Promise((begin) => {
      response.once("close", () => {
        if (this.waiting.delete(begin)) return;
        const [next] = this.waiting;
        if (next === undefined) return void this.free++;
        this.waiting.delete(next);
        next();
      });
      if (this.free === 0) return void this.waiting.add(begin);
      this.free--;
      begin();
    });
  }

  /**
   * Converts each JSON request in the body to protobuf, and passes it to the method's gRPC handler.
   * @throws SyntaxError or ProtobufError if a request is malformed.
   */
  private async serve(method: JsonMethod, call: JsonCall, body: HttpRequest): Promise<void> {
    const { path } = method;
    const { unary, stream } = this.server.routeAt(path)!;
    const texts = requestsIn(body, takesStream(method), this.requestBytes, this.server.partialMessages);
    let handler: CallHandler | undefined;
    let count = 0;
    const isOpen = (): boolean => !call.done;
    for await (const text of texts) {
      const message = this.convert(method, text);
      if (!isOpen()) return;
      // Count the call in the metrics only after its first request was converted, because etcd does not count malformed
      // requests.
      if (count++ === 0) call.reportTo(this.observer, path);
      if (unary !== undefined) return unary(call, message);
      handler ??= stream!(call);
      if (isOpen()) handler.onMessage(message);
      await call.released();
      if (count % STEP_REQUESTS === 0) await setImmediate();
    }
    if (isOpen()) handler?.onEnd();
  }

  private convert({ schema }: JsonMethod, text: string): Buffer {
    if (hasMoreValues(text, this.maxValues)) {
      const remedy = this.maxValues < HEAP_VALUES ? "raise --max-txn-ops" : "give the member more memory";
      throw new SyntaxError(
        `a request may contain at most ${this.maxValues} JSON values: split it, use gRPC, or ${remedy}`,
      );
    }
    return binaryOfJson(schema.input, parseJson(text));
  }
}

/** Whether the client may send several requests in one call of this method. */
export function takesStream({ schema }: JsonMethod): boolean {
  return schema.methodKind === "bidi_streaming";
}
