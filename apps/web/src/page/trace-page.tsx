/**
 * The view of a trace file, which `quorate lab` serves beside the page. It shows runs that the page cannot simulate
 * itself: a user's protocol, a failed test of `async` code, or a service without a picture of its own.
 */

import { causesOf, effectTexts, eventText, type TraceEvent, type TraceFile } from "@quorate/lab";
import { type ComponentChildren, render } from "preact";

import { loadStyle } from "../protocols/catalogue.ts";
import { Sequence } from "../trace/sequence.tsx";
import { type Conditions, conditionsOf, withoutInternals } from "../trace/timeline.ts";
import { Navigation } from "./navigation.tsx";
import { Problem } from "./problem.tsx";

/**
 * The number of events that are drawn at first, and that "Show earlier steps" adds. A trace can have far too many to
 * draw.
 */
const PAGE = 300;
const MOVES: Readonly<Record<string, number>> = { ArrowUp: -1, ArrowDown: 1 };

export class TraceViewer {
  private readonly root: HTMLElement;
  private trace: TraceFile | undefined;
  private conditions: ReadonlyMap<TraceEvent, Conditions> = new Map();
  /** The trace's events that pass the user's filter. The page draws only the latest ones, and `shown` says how many. */
  private events: readonly TraceEvent[] = [];
  private shown = PAGE;
  private isCausesOnly = false;
  private showsInternals = false;
  private selected: TraceEvent | undefined;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  async open(): Promise<void> {
    const [response] = await Promise.all([fetch("trace.json"), loadStyle("trace")]);
    if (!response.ok) {
      const text = "There is no trace here. Start the lab with a module, a run or a trace file: quorate lab FILE";
      return render(<Problem text={text} start="#" />, this.root);
    }
    const trace: TraceFile = await response.json();
    this.trace = trace;
    this.conditions = conditionsOf(trace);
    this.filter(false);
  }

  close(): void {
    // Nothing plays in this view, so there is nothing to stop.
  }

  press(key: string): boolean {
    const move = MOVES[key];
    if (move === undefined || this.selected === undefined) return false;
    const index = this.events.indexOf(this.selected) + move;
    this.shown = Math.max(this.shown, this.events.length - index);
    this.select(this.events[index] ?? this.selected);
    return true;
  }

  private filter(isCausesOnly: boolean): void {
    const trace = this.trace!;
    const causes = new Set(isCausesOnly ? causesOf(trace.events) : trace.events);
    const events = this.showsInternals ? trace.events : withoutInternals(trace);
    this.isCausesOnly = isCausesOnly;
    // Faults always stay, because they explain the messages that did not arrive.
    this.events = events.filter((event) => event.kind === "action" || causes.has(event));
    this.select(this.events.at(-1));
  }

  private select(event: TraceEvent | undefined): void {
    this.selected = event;
    this.draw();
    this.root.querySelector(".trace-rows [aria-current=true]")?.scrollIntoView({ block: "nearest" });
  }

  private toggleInternals(): void {
    this.showsInternals = !this.showsInternals;
    this.filter(this.isCausesOnly);
  }

  private showEarlier(): void {
    this.shown += PAGE;
    this.draw();
  }

  private draw(): void {
    const { events, shown, conditions, selected, isCausesOnly } = this;
    const trace = this.trace!;
    const [headline = "Every invariant held", ...details] = trace.failure?.split("\n") ?? [];
    render(
      <>
        <header>
          <Navigation current="run" />
        </header>
        <main class="trace">
          <div class={`headline ${trace.failure === undefined ? "good" : "bad"}`}>
            <p>{trace.title}</p>
            <h1>{headline}</h1>
            {details.length > 0 && <pre tabIndex={0}>{details.join("\n")}</pre>}
          </div>
          <section class="card trace-steps" aria-label="Steps">
            <div class="trace-tools">
              <label>
                <input type="checkbox" checked={isCausesOnly} onChange={() => this.filter(!isCausesOnly)} />
                {" Only the steps that led to the last one"}
              </label>
              {(trace.members?.length ?? 0) > 0 && (
                <label>
                  <input type="checkbox" checked={this.showsInternals} onChange={() => this.toggleInternals()} />
                  {" Show the cluster's internal steps"}
                </label>
              )}
              <span class="hint">{`${Math.min(shown, events.length)} of ${trace.events.length} steps. Click one, or use the arrow keys.`}</span>
              {shown < events.length && (
                <button type="button" onClick={() => this.showEarlier()}>
                  Show earlier steps
                </button>
              )}
            </div>
            <Sequence
              nodes={trace.nodes}
              events={events.slice(-shown)}
              conditions={conditions}
              selected={selected}
              onSelect={(event) => this.select(event)}
            />
          </section>
          <Details trace={trace} event={selected} conditions={selected && conditions.get(selected)} />
        </main>
      </>,
      this.root,
    );
  }
}

interface DetailsProps {
  readonly trace: TraceFile;
  readonly event: TraceEvent | undefined;
  readonly conditions: Conditions | undefined;
}

function Details({ trace: { faults = [], repeat }, event, conditions }: DetailsProps): ComponentChildren {
  return (
    <div class="trace-details" role="group" aria-label="Details" tabIndex={0}>
      {event && (
        <section class="card">
          <h2>{`The step at ${event.atMs} ms`}</h2>
          <pre>{[eventText(event), ...effectTexts(event.effects, false)].join("\n  ")}</pre>
        </section>
      )}
      <section class="card">
        <h2>The nodes' state after this step</h2>
        {[...(conditions ?? [])].map(([id, { status, state }]) => (
          <pre key={id}>
            <b>{id}</b> <span class={status}>{status}</span> {state}
          </pre>
        ))}
      </section>
      <section class="card">
        <h2>Injected faults</h2>
        <pre>{faults.length === 0 ? "None" : faults.join("\n")}</pre>
      </section>
      {repeat !== undefined && (
        <section class="card">
          <h2>Repeat this run</h2>
          <code>{repeat}</code>
        </section>
      )}
    </div>
  );
}
