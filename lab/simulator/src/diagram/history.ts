/** The content of a space-time diagram: processes, their events, and messages between them. */

import { invariant } from "@quorate/kernel";

/** An event of a process. */
export interface DiagramEvent {
  readonly process: string;
  /** The event's index among all events of the diagram, starting at 0. */
  readonly at: number;
  /** Text above the process's line, which names the event. */
  readonly title: string;
  /** Text below the process's line, such as a clock or a value. */
  readonly state: string;
}

/** A message from one event to another, or a lost one. */
export interface Arrow {
  readonly from: DiagramEvent;
  readonly to: DiagramEvent | { readonly lostTo: string };
}

/** The event that sent a message. Pass it to {@link Recorder.receive} to draw the arrow. */
export type Sent = DiagramEvent;

/** Records the events of a run. */
export class Recorder {
  /** The processes' names, in the order in which they are drawn from top to bottom. */
  readonly processes: readonly string[];
  readonly events: DiagramEvent[] = [];
  readonly arrows: Arrow[] = [];

  constructor(processes: readonly string[]) {
    this.processes = processes;
  }

  /** Adds an event of a process. A message can be sent from it. */
  event(process: string, title: string, state: string): Sent {
    invariant(this.processes.includes(process), `${process} must be one of the processes`);
    const event = { process, at: this.events.length, title, state };
    this.events.push(event);
    return event;
  }

  /** Adds the receipt of a message as a new event. */
  receive(sent: Sent, process: string, title: string, state: string): Sent {
    const event = this.event(process, title, state);
    this.arrows.push({ from: sent, to: event });
    return event;
  }

  /** Marks a message as lost. */
  lose(sent: Sent, to: string): void {
    this.arrows.push({ from: sent, to: { lostTo: to } });
  }
}
