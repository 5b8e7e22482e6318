/**
 * `KV/RangeStream` of etcd 3.7, which returns the result of `Range` in several messages. A client can therefore read a
 * range of any size at one revision, without raising its limit on the size of a message.
 */

import { type ServerCall, Status } from "@quorate/grpc";
import { Writer } from "@quorate/kernel";

import type { Failure } from "../state/errors.ts";
import { filters, type RangeResult } from "../state/range.ts";
import { Selection } from "../state/selection.ts";
import { isPause } from "../state/walk.ts";
import { type RangeRequest, SORT_ORDER, SORT_TARGET } from "../wire/kv.ts";
import { type EncodedHeader, ResponseWriter, writeResponse } from "../wire/kv-responses.ts";
import { writeVarint } from "../wire/proto.ts";
import type { Steps } from "./responder.ts";

/** The protobuf tags of `RangeStreamResponse.range_response` and `RangeResponse.kvs`. */
const [RANGE_RESPONSE, KVS] = [0x0a, 0x12];

/** Buffers for one message. They can be reused because sending copies the bytes. */
const [body, framed] = [new ResponseWriter(), new Writer()];

/** Returns etcd's error for a request that `Range` accepts but `RangeStream` does not. */
export function checkRangeStream(request: RangeRequest): Failure | undefined {
  const { sortOrder, sortTarget } = request;
  const isByKey = sortOrder === SORT_ORDER.ascend && sortTarget === SORT_TARGET.key;
  if (sortOrder !== SORT_ORDER.none && !isByKey) return unsupported("custom sort orders");
  return filters(request) ? unsupported("revision filters") : undefined;
}

/**
 * Sends a range's key-value pairs, one message for each page. Only the last message has the header, `more` and `count`,
 * so merging all messages gives the response of `Range`.
 */
export function* streamRange(call: ServerCall, header: EncodedHeader, result: RangeResult): Steps {
  const { kvs } = result;
  for (const page of kvs instanceof Selection ? kvs.encoded(KVS) : []) {
    if (!isPause(page)) send(call, page);
    yield isPause(page) ? page : undefined;
  }
  body.length = 0;
  writeResponse(body, header, kvs instanceof Selection ? { ...result, kvs: [] } : result);
  send(call, body.view());
  call.finish(Status.ok);
}

function send(call: ServerCall, response: Uint8Array): void {
  framed.length = 0;
  framed.byte(RANGE_RESPONSE);
  writeVarint(framed, response.length);
  framed.raw(response);
  call.send(framed.view());
}

function unsupported(feature: string): Failure {
  const message = `RangeStream does not support ${feature}`;
  return { type: "error", code: Status.unimplemented, message };
}
