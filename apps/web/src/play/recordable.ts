/** The interface through which a protocol describes its states and events, so that a run can be recorded and shown. */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import type { Spectator, Subject } from "@quorate/lab";

/** A description of one event, for the page's event list. */
export interface Sentence {
  readonly text: string;
  /** Whether the event is important enough to be marked on the time slider. */
  readonly isMajor: boolean;
}

/** What a `Recording` needs to know about a protocol. */
export interface Recordable<V> {
  readonly subject: Subject;
  /** The timer that the page shows around a node, with its longest duration. */
  readonly timer?: { readonly name: string; readonly maxMs: number; readonly text: string };
  /**
   * Creates an extra observer of the run. A protocol provides one if its picture needs more than the per-node state
   * that `view` extracts.
   * @param addEvent - Adds an event to the event list. Use it for events that the protocol does not report itself.
   */
  observer?(addEvent: (sentence: Sentence) => void): Spectator;
  /** Extracts what the page shows of a node's state. Returns `before` if none of that has changed. */
  view(process: Process<Vocabulary>, before: V | undefined): V;
  /**
   * Returns a smaller value to record in place of a message, for protocols whose messages would take too much memory.
   */
  keep?(message: unknown): unknown;
  /**
   * Returns the first log index that a disk record changes, so that the page can show which entries are not durable
   * yet.
   */
  writes?(record: unknown): number | undefined;
  request(request: unknown): { readonly text: string };
  response(response: unknown): { readonly text: string; readonly isServed: boolean };
  /** Describes a note (an event that the protocol reports) for the event list. Returns `undefined` to leave it out. */
  sentence(node: NodeId, note: unknown): Sentence | undefined;
}
