/** Sends the results of the KV service: small ones at once, large ones in parts. */

import { ValueLost, type Work } from "@quorate/consensus";
import { type ServerCall, Status } from "@quorate/grpc";

import type { Failure } from "../state/errors.ts";
import type { OpResult } from "../state/results.ts";
import { Selection } from "../state/selection.ts";
import type { EtcdStore } from "../state/store.ts";
import { isPause } from "../state/walk.ts";
import { writeKeyValueField } from "../wire/kv-codecs.ts";
import { ResponseWriter, writeResponse } from "../wire/kv-responses.ts";
import { fail } from "./calls.ts";
import type { Headers } from "./headers.ts";
import { abort } from "./long-work.ts";
import { streamRange } from "./range-stream.ts";
import { beginMessage, type Responder, sendPages, type Steps } from "./responder.ts";

/** A read of the store that a call waits for. */
interface Read {
  /** Starts the read on the store's current state. */
  readonly open: () => Work<OpResult | Failure>;
  /** Whether the read examines only a few keys, so that it need not queue behind long responses. */
  readonly isShort: boolean;
  /** Whether the result is a range that is sent in several messages. */
  readonly isStreamed?: boolean;
}

export class KvResponder {
  private readonly store: EtcdStore;
  private readonly headers: Headers;
  private readonly responder: Responder;
  /** The writer for all small responses. It can be reused because sending copies the bytes. */
  private writer = new ResponseWriter();

  constructor(store: EtcdStore, headers: Headers, responder: Responder) {
    this.store = store;
    this.headers = headers;
    this.responder = responder;
  }

  /**
   * Responds with a result that was computed from the store's current state. For a large result, that state is kept
   * readable until the response has been sent.
   */
  respond(call: ServerCall, result: OpResult | Failure, isStreamed: boolean = false): void {
    const rest = this.begin(call, result, isStreamed);
    if (rest !== undefined) this.responder.start(call, this.store.pin(), rest);
  }

  /**
   * Runs a read and responds with its result. If the read meets a damaged value on disk, it is started again after that
   * value has been repaired.
   */
  read(call: ServerCall, read: Read): void {
    const work = read.open();
    let first: IteratorResult<undefined, OpResult | Failure> | undefined;
    try {
      first = read.isShort || !this.responder.isBusy ? work.next() : undefined;
    } catch (error) {
      return this.readAgain(call, read, error);
    }
    if (first?.done === true) this.respond(call, first.value, read.isStreamed);
    else this.responder.start(call, this.store.pin(), this.finishRead(call, work, read));
  }

  private *finishRead(call: ServerCall, work: Work<OpResult | Failure>, read: Read): Steps {
    let result: OpResult | Failure;
    try {
      result = yield* work;
    } catch (error) {
      return this.readAgain(call, read, error);
    }
    const rest = this.begin(call, result, read.isStreamed);
    if (rest !== undefined) yield* rest;
  }

  /**
   * Repeats a read once the damaged value on which it failed has been repaired.
   * @throws The given error, unless it is a `ValueLost`.
   */
  private readAgain(call: ServerCall, read: Read, error: unknown): void {
    if (!(error instanceof ValueLost)) throw error;
    if (error.whenFetched === undefined) return abort(call, error);
    error.whenFetched(() => {
      try {
        if (!call.done) this.read(call, { ...read, isShort: false });
      } catch (thrown) {
        abort(call, thrown);
      }
    });
  }

  /** Sends a small response, or returns the steps that send a large one. */
  private begin(call: ServerCall, result: OpResult | Failure, isStreamed: boolean = false): Steps | undefined {
    const { writer } = this;
    if (result.type === "error") fail(call, result);
    else if (isStreamed && result.type === "range") {
      return streamRange(call, this.headers.encodedAt(result.revision), result);
    } else {
      writer.length = 0;
      writeResponse(writer, this.headers.encodedAt(result.revision), result);
      if (writer.gaps.length > 0) {
        this.writer = new ResponseWriter();
        return sendInParts(call, writer);
      }
      call.respond(writer.bytes, 0, writer.length);
    }
    return undefined;
  }
}

function* sendInParts(call: ServerCall, response: ResponseWriter): Steps {
  if (!beginMessage(call, response.length + response.gapBytes)) return;
  let sent = 0;
  for (const { at, tag, kvs } of response.gaps) {
    call.sendPart(response.bytes.subarray(sent, at));
    sent = at;
    if (kvs instanceof Selection) {
      for (const page of kvs.encoded(tag)) {
        if (!isPause(page)) call.sendPart(page);
        yield isPause(page) ? page : undefined;
      }
    } else yield* sendPages(call, [kvs], (writer, kv) => writeKeyValueField(writer, tag, kv));
  }
  call.sendPart(response.bytes.subarray(sent, response.length));
  call.finish(Status.ok);
}
