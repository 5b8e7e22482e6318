/** The KV service: the hot path of the gateway. */

import { type ServerCall, Status } from "@quorate/grpc";

import {
  canPut,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
} from "../state/check.ts";
import { requestCommand } from "../state/commands.ts";
import { type Failure, FAILURES } from "../state/errors.ts";
import { type RangeResult } from "../state/range.ts";
import { type TxnResult } from "../state/results.ts";
import { type EtcdStore } from "../state/store.ts";
import { type TxnRequest } from "../wire/kv.ts";
import { readCompaction, readDeleteRange, readPut, readRange, readTxn } from "../wire/kv-codecs.ts";
import {
  ResponseWriter,
  writeCompactionResponse,
  writeDeleteRangeResponse,
  writePutResponse,
  writeRangeResponse,
  writeTxnResponse,
} from "../wire/kv-responses.ts";
import { type Calls, fail } from "./calls.ts";
import { type Need } from "./auth/callers.ts";
import { type Capacity } from "./capacity.ts";
import { type Headers } from "./headers.ts";
import { type LeaderGate } from "./leader-gate.ts";
import { type List, LongLists } from "./long-lists.ts";
import { respondAfter, swept } from "./long-work.ts";

/** Maximum number of keys that a transaction reads, which it does in one step. */
const TXN_KEYS = 100_000;
/** A larger buffer is released after the response. */
const KEPT_BYTES = 4 << 20;

export interface KvServiceOptions {
  readonly store: EtcdStore;
  readonly calls: Calls;
  readonly headers: Headers;
  readonly capacity: Capacity;
  /** Maximum length of a response in bytes. */
  readonly responseBytes: number;
  /** Maximum number of operations in a transaction. */
  readonly maxTxnOps: number;
}

export class KvService {
  private readonly store: EtcdStore;
  private readonly calls: Calls;
  private readonly headers: Headers;
  private readonly capacity: Capacity;
  private readonly maxTxnOps: number;
  private readonly longLists: LongLists;
  /** Reused for every response, since the bytes are copied when sent. */
  private writer: ResponseWriter;

  constructor(options: KvServiceOptions) {
    const { store, calls, headers, capacity, responseBytes, maxTxnOps } = options;
    this.writer = new ResponseWriter(responseBytes);
    this.longLists = new LongLists(store, headers, 2 * responseBytes);
    this.store = store;
    this.calls = calls;
    this.headers = headers;
    this.capacity = capacity;
    this.maxTxnOps = maxTxnOps;
  }

  register(gate: LeaderGate): void {
    const path = (method: string): string => `/etcdserverpb.KV/${method}`;
    gate.unary(path("Range"), (call, message) => this.range(call, message));
    gate.unary(path("Put"), (call, message) => this.put(call, message));
    gate.unary(path("DeleteRange"), (call, message) => this.deleteRange(call, message));
    gate.unary(path("Txn"), (call, message) => this.txn(call, message));
    gate.unary(path("Compact"), (call, message) => this.compact(call, message));
  }

  private range(call: ServerCall, message: Buffer): void {
    const request = readRange(message, 0, message.length);
    const refused = checkRange(request);
    if (refused !== undefined) return fail(call, refused);
    const need: Need = (access) => access.read(request.key, request.rangeEnd);
    const list: List = {
      call,
      request,
      mayRead: () => !this.calls.refuses(call, need),
      retry: () => {
        const answer = (): void => this.answerRange(list);
        if (request.serializable) return this.calls.readNow(call, need, answer);
        this.calls.whenReadable(call, need, answer, () => this.store.isLocked(request));
      },
    };
    list.retry();
  }

  private answerRange(list: List): void {
    const { call, request } = list;
    if (request.rangeEnd === "") return this.respondRange(call, this.store.range(request));
    const steps = this.store.rangeInSteps(request);
    const { done, value: result } = steps.next();
    if (done === true) return this.respondRange(call, result);
    steps.return(FAILURES.malformed);
    this.longLists.add(list);
  }

  private respondRange(call: ServerCall, result: RangeResult | Failure): void {
    if (result.type === "error") return fail(call, result);
    const writer = this.begin();
    writeRangeResponse(writer, this.headers.encodedAt(result.revision), result);
    this.respond(call);
  }

  private put(call: ServerCall, message: Buffer): void {
    const refused = checkPut(readPut(message, 0, message.length));
    if (refused !== undefined) return fail(call, refused);
    if (!this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    this.calls.execute(call, requestCommand("put", message), (result) => {
      if (result.type !== "put") return;
      writePutResponse(this.begin(), this.headers.encodedAt(result.revision), result);
      this.respond(call);
    });
  }

  private deleteRange(call: ServerCall, message: Buffer): void {
    const refused = checkDeleteRange(readDeleteRange(message, 0, message.length));
    if (refused !== undefined) return fail(call, refused);
    this.calls.execute(call, requestCommand("deleteRange", message), (result) => {
      if (result.type !== "deleteRange") return;
      writeDeleteRangeResponse(this.begin(), this.headers.encodedAt(result.revision), result);
      this.respond(call);
    });
  }

  private txn(call: ServerCall, message: Buffer): void {
    const request = readTxn(message, 0, message.length);
    const refused = checkTxn(request, this.maxTxnOps);
    if (refused !== undefined) return fail(call, refused);
    if (this.keysIn(request) > TXN_KEYS) {
      const reason = `a transaction reads at most ${TXN_KEYS} keys: use smaller ranges`;
      return call.finish(Status.resourceExhausted, `etcdserver: ${reason}`);
    }
    // A read-only transaction does not go through the log.
    if (isReadOnly(request)) return this.readTxn(call, request);
    if (canPut(request) && !this.capacity.hasRoom) return fail(call, FAILURES.noSpace);
    this.calls.execute(call, requestCommand("txn", message), (result) => {
      if (result.type === "txn") this.answerTxn(call, result);
    });
  }

  /** Number of keys that every member examines in one step. */
  private keysIn({ compare, success, failure }: TxnRequest): number {
    let keys = 0;
    for (const each of compare) keys += this.store.countOf(each);
    for (const op of [...success, ...failure]) {
      if (op.type === "txn") keys += this.keysIn(op.txn);
      if (op.type !== "range" || op.range.countOnly) continue;
      const { limit, sortOrder } = op.range;
      const count = this.store.countOf(op.range);
      keys += limit > 0 && sortOrder === 0 ? Math.min(limit, count) : count;
    }
    return keys;
  }

  private readTxn(call: ServerCall, request: TxnRequest): void {
    const answer = (): void => {
      const result = this.store.readTxn(request);
      if (result.type === "error") fail(call, result);
      else this.answerTxn(call, result);
    };
    const need: Need = (access) => access.txn(request);
    this.calls.whenReadable(call, need, answer, () => this.store.isLocked(request));
  }

  private answerTxn(call: ServerCall, result: TxnResult): void {
    writeTxnResponse(this.begin(), this.headers.encodedAt(result.revision), result);
    this.respond(call);
  }

  private compact(call: ServerCall, message: Buffer): void {
    const { physical } = readCompaction(message, 0, message.length);
    this.calls.execute(call, requestCommand("compact", message), (result) => {
      if (result.type !== "compact") return;
      const respond = (): void => {
        writeCompactionResponse(this.begin(), this.headers.encodedAt(result.revision));
        this.respond(call);
      };
      if (physical) respondAfter(call, swept(call, this.store, false), respond);
      else respond();
    });
  }

  private begin(): ResponseWriter {
    // Releases the buffer of a very large response.
    if (this.writer.bytes.length > KEPT_BYTES) this.writer = new ResponseWriter(this.writer.limit);
    this.writer.length = 0;
    return this.writer;
  }

  private respond(call: ServerCall): void {
    call.respond(this.writer.bytes, 0, this.writer.length);
  }
}
