/** Records a run for a human reader: a short timeline for the terminal, and the complete trace for the lab. */

import type { Format, NodeId, Process, Vocabulary } from "@quorate/kernel";
import { type Spectator, type TraceEvent, Tracer } from "@quorate/lab";

export type AnyFormat = Format<Vocabulary, Process<Vocabulary>>;

/** A line of the timeline. `node` is empty for an action such as a crash. */
export interface Line {
  readonly atMs: number;
  readonly node: string;
  readonly text: string;
  /** Whether the line is about a fault or its end. A shortened timeline keeps what happened around such lines. */
  readonly isFault: boolean;
}

/**
 * Passes events to the lab's tracer. Hosts and cluster nodes format their messages differently, so this class selects
 * the node's format before each event.
 */
export class Trace {
  private readonly tracer: Tracer;
  private readonly formatOf: (node: NodeId) => AnyFormat;
  private node: NodeId = "";

  constructor(formatOf: (node: NodeId) => AnyFormat) {
    this.formatOf = formatOf;
    const format = (): AnyFormat => this.formatOf(this.node);
    const delegating: AnyFormat = {
      message: (message) => (typeof message === "string" ? message : format().message(message)),
      record: (record) => format().record(record),
      request: (request) => format().request(request),
      response: (response) => format().response(response),
      output: (output) => format().output(output),
      state: (process) => format().state(process),
      note: (note) => (typeof note === "string" ? note : format().note(note)),
    };
    this.tracer = new Tracer(delegating, Infinity);
  }

  /** Returns the tracer, ready for an event of `node`. */
  of(node: NodeId): Required<Pick<Spectator, keyof Tracer & keyof Spectator>> {
    this.node = node;
    return this.tracer;
  }

  finish(): readonly TraceEvent[] {
    return this.tracer.finish();
  }
}
