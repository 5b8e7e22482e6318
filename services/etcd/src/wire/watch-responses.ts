/**
 * Hand-written encoder for events. Tests check that it agrees with the codec that is generated from
 * `watch.proto`, with which all other watch responses are encoded.
 */

import { type Writer } from "@quorate/kernel";
import type { KeyValue } from "./kv.ts";
import { fieldLength, keyValueLength, writeKeyValueField } from "./kv-codecs.ts";
import { type EncodedHeader, writeHeader } from "./kv-responses.ts";
import { writeBool, writeInt, writeVarint } from "./proto.ts";

export interface Event {
  readonly type: "put" | "delete";
  /** For a deletion, only the key and the mod revision are set. */
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
}

/**
 * Writes the fields of a WatchResponse that precede its events.
 * @param fragment - Whether more events of the same revisions follow in another response.
 */
export function writeWatchHead(writer: Writer, header: EncodedHeader, watchId: number, fragment: boolean): void {
  writeHeader(writer, header);
  writeInt(writer, 0x10, watchId);
  writeBool(writer, 0x38, fragment);
}

/** Writes an event as a field of a WatchResponse. */
export function writeEvent(writer: Writer, event: Event): void {
  writer.byte(0x5a);
  writeVarint(writer, eventLength(event));
  writeBool(writer, 0x08, event.type === "delete");
  writeKeyValueField(writer, 0x12, event.kv);
  if (event.prevKv !== undefined) writeKeyValueField(writer, 0x1a, event.prevKv);
}

/** Encoded length of an event, without its own tag and length. */
export function eventLength({ type, kv, prevKv }: Event): number {
  return eventLengthOf(type === "delete", keyValueLength(kv), prevKv && keyValueLength(prevKv));
}

/** As {@link eventLength}, from the lengths of its pairs. */
export function eventLengthOf(isDeletion: boolean, kv: number, prevKv: number | undefined): number {
  return (isDeletion ? 2 : 0) + fieldLength(kv) + (prevKv === undefined ? 0 : fieldLength(prevKv));
}
