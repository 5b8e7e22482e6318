/** Describes the states and events of a protocol for a recording. */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import type { Spectator, Subject } from "@quorate/lab";

/** An event in words. */
export interface Sentence {
  readonly text: string;
  /** Important events are marked on the time axis. */
  readonly isMajor: boolean;
}

/** What a recording needs of a protocol. */
export interface Recordable<V> {
  readonly subject: Subject;
  /** The timer that the page shows around a node, with its longest duration. */
  readonly timer?: { readonly name: string; readonly maxMs: number; readonly text: string };
  /**
   * Creates an observer for a picture that needs more of a run than the views of its nodes.
   * @param tell - Adds an event that no note reports.
   */
  chronicle?(tell: (sentence: Sentence) => void): Spectator;
  /** Returns `before` if nothing that the page shows has changed. */
  view(process: Process<Vocabulary>, before: V | undefined): V;
  /** What the recording keeps in place of a message, if the messages would take too much memory. */
  keep?(message: unknown): unknown;
  /** The first position in a log that a record changes. */
  writes?(record: unknown): number | undefined;
  request(request: unknown): { readonly text: string };
  response(response: unknown): { readonly text: string; readonly isServed: boolean };
  /** The event that a note reports, or `undefined` if it is not worth a line. */
  sentence(node: NodeId, note: unknown): Sentence | undefined;
}
