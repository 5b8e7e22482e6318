/** Sends events to a watcher: in one response, or in fragments if it has asked for them. */

import type { ServerCall } from "@quorate/grpc";
import { Writer } from "@quorate/kernel";

import type { Events } from "../../state/changes.ts";
import { STEP_KEYS } from "../../state/sort.ts";
import { isPause } from "../../state/walk.ts";
import { fieldLength } from "../../wire/kv-codecs.ts";
import type { EncodedHeader } from "../../wire/kv-responses.ts";
import { type Event, eventLength, writeEvent, writeWatchHead } from "../../wire/watch-responses.ts";
import { beginMessage, sendPages, type Steps } from "../responder.ts";

export interface Recipient {
  readonly call: ServerCall;
  readonly header: EncodedHeader;
  readonly watchId: number;
  /** Size in bytes at which responses are split; Infinity if they are not. */
  readonly fragmentBytes: number;
}

/** The writer for all responses. It can be reused because sending copies the bytes. */
const writer = new Writer();
/**
 * The encoding of the events that were sent last. Watchers that share a list of events are served one after another, so
 * the list is encoded only once.
 */
const encoded = new Writer();
let encodedEvents: WeakRef<Events> | undefined;

/** Sends a short list of events to a watcher at once. */
export function sendEvents(to: Recipient, events: Events): void {
  if (encodedEvents?.deref() !== events) {
    encodedEvents = undefined;
    encoded.length = 0;
    for (const event of events.list()) writeEvent(encoded, event);
    encodedEvents = new WeakRef(events);
  }
  if (encoded.length >= to.fragmentBytes) return send(to, sendFragments(to, events.list()), false);
  begin(to, false);
  writer.raw(encoded.view());
  to.call.send(writer.bytes, 0, writer.length);
}

/** Sends a list of events of any size, in steps. */
export function* sendInSteps(to: Recipient, events: Events): Steps {
  const { call } = to;
  let [count, length] = [0, 0];
  for (const each of events.lengths()) {
    length += fieldLength(each);
    if (++count % (4 * STEP_KEYS) === 0) yield undefined;
  }
  if (length >= to.fragmentBytes) {
    let rest: readonly Event[] = [];
    for (const page of events.pages()) {
      if (!isPause(page)) rest = sendFragments(to, [...rest, ...page]);
      yield isPause(page) ? page : undefined;
    }
    return send(to, rest, false);
  }
  begin(to, false);
  if (!beginMessage(call, writer.length + length)) return;
  call.sendPart(writer.view());
  yield* sendPages(call, events.pages(), writeEvent);
}

/**
 * Sends the events as fragments of a watch response, each with at least one event. The events for the final fragment
 * are not sent but returned. There is always at least one of them.
 */
function sendFragments(to: Recipient, events: readonly Event[]): readonly Event[] {
  let [start, bytes] = [0, 0];
  for (const [at, event] of events.entries()) {
    const length = eventLength(event);
    bytes += length;
    if (bytes < to.fragmentBytes || at === start) continue;
    send(to, events.slice(start, at), true);
    [start, bytes] = [at, length];
  }
  return events.slice(start);
}

function send(to: Recipient, events: readonly Event[], isFragment: boolean): void {
  begin(to, isFragment);
  for (const event of events) writeEvent(writer, event);
  to.call.send(writer.bytes, 0, writer.length);
}

function begin({ header, watchId }: Recipient, isFragment: boolean): void {
  writer.length = 0;
  writeWatchHead(writer, header, watchId, isFragment);
}
