/** The KV service: the hot path of the gateway. */

import { type ServerCall } from "@quorate/grpc";
import { heapPart } from "@quorate/net";

import {
  canPut,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
  isSerializable,
} from "../state/check.ts";
import { requestCommand } from "../state/commands.ts";
import { FAILURES } from "../state/errors.ts";
import { type EtcdStore } from "../state/store.ts";
import { countTxnParts, readCompaction, readDeleteRange, readPut, readRange, readTxn } from "../wire/kv-codecs.ts";
import { METHODS } from "../wire/methods.ts";
import { type Calls, fail } from "./calls.ts";
import { type AccessCheck } from "./auth/callers.ts";
import { type Capacity } from "./capacity.ts";
import { type Headers } from "./headers.ts";
import { KvResponder } from "./kv-responder.ts";
import { type LeaderGate } from "./leader-gate.ts";
import { respondAfter, swept } from "./long-work.ts";
import { checkRangeStream } from "./range-stream.ts";
import type { Responder } from "./responder.ts";

/**
 * The most comparisons and operations in a transaction, whatever `--max-txn-ops` and `--max-request-bytes` allow. At
 * 512 bytes each, they take a quarter of the heap.
 */
const HEAP_PARTS = Math.floor(heapPart(1 / 4) / 512);

export interface KvServiceOptions {
  readonly store: EtcdStore;
  readonly calls: Calls;
  readonly headers: Headers;
  readonly capacity: Capacity;
  readonly responder: Responder;
  /** Maximum number of operations in a transaction. */
  readonly maxTxnOps: number;
}

export class KvService {
  private readonly store: EtcdStore;
  private readonly calls: Calls;
  private readonly headers: Headers;
  private readonly capacity: Capacity;
  private readonly maxTxnOps: number;
  private readonly results: KvResponder;

  constructor(options: KvServiceOptions) {
    const { store, calls, headers, capacity, responder, maxTxnOps } = options;
    this.results = new KvResponder(store, headers, responder);
    this.store = store;
    this.calls = calls;
    this.headers = headers;
    this.capacity = capacity;
    this.maxTxnOps = maxTxnOps;
  }

  register(gate: LeaderGate): void {
    const path = (method: string): string => `/etcdserverpb.KV/${method}`;
    gate.unary(path("Range"), (call, message) => this.range(call, message, false));
    gate.unary(path("RangeStream"), (call, message) => this.range(call, message, true));
    gate.unary(path("Put"), (call, message) => this.put(call, message));
    gate.unary(path("DeleteRange"), (call, message) => this.deleteRange(call, message));
    gate.unary(path("Txn"), (call, message) => this.txn(call, message));
    gate.unary(path("Compact"), (call, message) => this.compact(call, message));
  }

  private range(call: ServerCall, message: Buffer, isStreamed: boolean): void {
    const request = readRange(message, 0, message.length);
    const refused = checkRange(request) ?? (isStreamed ? checkRangeStream(request) : undefined);
    if (refused !== undefined) return fail(call, refused);
    const need: AccessCheck = (access) => access.read(request.key, request.rangeEnd);
    const open = () => this.store.rangeInSteps(request);
    const isShort = request.rangeEnd === "";
    const answer = (): void => this.results.read(call, { open, isShort, isStreamed });
    if (request.serializable) return this.calls.readNow(call, need, answer);
    this.calls.whenReadable(call, need, answer, message.length);
  }

  private put(call: ServerCall, message: Buffer): void {
    const refused = checkPut(readPut(message, 0, message.length));
    if (refused !== undefined) return fail(call, refused);
    if (!this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    this.calls.execute(call, requestCommand("put", message), (result) => {
      if (result.type === "put") this.results.respond(call, result);
    });
  }

  private deleteRange(call: ServerCall, message: Buffer): void {
    const refused = checkDeleteRange(readDeleteRange(message, 0, message.length));
    if (refused !== undefined) return fail(call, refused);
    this.calls.execute(call, requestCommand("deleteRange", message), (result) => {
      if (result.type === "deleteRange") this.results.respond(call, result);
    });
  }

  private txn(call: ServerCall, message: Buffer): void {
    // A part takes at least two bytes, so only a long message has to be counted.
    if (message.length > 2 * HEAP_PARTS && countTxnParts(message) > HEAP_PARTS) {
      return fail(call, FAILURES.tooManyOperations);
    }
    const request = readTxn(message, 0, message.length);
    const refused = checkTxn(request, this.maxTxnOps);
    if (refused !== undefined) return fail(call, refused);
    // A read-only transaction does not go through the log.
    if (isReadOnly(request)) {
      const open = () => this.store.readTxn(request);
      const answer = (): void => this.results.read(call, { open, isShort: false });
      const need: AccessCheck = (access) => access.txn(request);
      if (isSerializable(request)) return this.calls.readNow(call, need, answer);
      return this.calls.whenReadable(call, need, answer, message.length);
    }
    if (canPut(request) && !this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    this.calls.execute(call, requestCommand("txn", message), (result) => {
      if (result.type === "txn") this.results.respond(call, result);
    });
  }

  private compact(call: ServerCall, message: Buffer): void {
    const { physical } = readCompaction(message, 0, message.length);
    this.calls.execute(call, requestCommand("compact", message), (result) => {
      if (result.type !== "compact") return;
      const header = this.headers.at(result.revision);
      const respond = (): void => call.respond(METHODS.compact.response.toBytes({ header }));
      if (physical) respondAfter(call, swept(call, this.store, false), respond);
      else respond();
    });
  }
}
