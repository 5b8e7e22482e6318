/** Explains a run of `quorate replay`, `simulate` or `exam`. */

import { encodeRun, RunError, type Run, shrink, type Subject, type TraceEvent } from "@quorate/lab";
import { type ComponentChildren, render } from "preact";

import { Explained, type Shown } from "../runs/explained.tsx";
import { explain } from "../runs/explanation.ts";
import { placeAt } from "./address.ts";
import { Navigation } from "./navigation.tsx";

const PREFIX = "#run/";
import { EXAMPLES } from "./run-examples.ts";

export class RunViewer {
  private readonly root: HTMLElement;
  private shown: Shown | undefined;
  private selected: TraceEvent | undefined;
  private problem = "";

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows `#run/LINE`, or a form. */
  async open(hash: string): Promise<void> {
    this.shown = undefined;
    this.problem = "";
    try {
      const place = await placeAt(hash.startsWith(PREFIX) ? hash.slice(PREFIX.length) : "");
      if (place !== undefined) this.show(place.display.subject, place.run);
    } catch (error) {
      if (!(error instanceof RunError || error instanceof URIError)) throw error;
      this.problem = error.message;
    }
    this.draw();
  }

  close(): void {
    this.shown = undefined;
  }

  press(): boolean {
    return false;
  }

  private show(subject: Subject, run: Run): void {
    const explanation = explain(subject, run);
    this.shown = { subject, run, explanation };
    this.selected = undefined;
  }

  private shrink(): void {
    const { subject, run } = this.shown!;
    const smaller = shrink(subject, run).run;
    this.show(subject, smaller);
    history.pushState(null, "", `${PREFIX}${encodeRun(smaller, subject)}`);
    this.draw();
  }

  private draw(): void {
    const { shown, problem } = this;
    render(
      <>
        <header>
          <Navigation current="run" />
        </header>
        <main class={shown === undefined ? "run" : "explained"}>
          {shown === undefined ? (
            <Start problem={problem} />
          ) : (
            <Explained
              {...shown}
              selected={this.selected}
              onSelect={(event) => {
                this.selected = event;
                this.draw();
              }}
              onShrink={() => this.shrink()}
            />
          )}
        </main>
      </>,
      this.root,
    );
  }
}

/** A form for a line. The address changes, and so the page. */
function Start({ problem }: { readonly problem: string }): ComponentChildren {
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const text = document.querySelector<HTMLInputElement>("#line")!.value;
    location.hash = `${PREFIX}${text.trim().replace(/^quorate replay (--\S+ )*/, "")}`;
  };
  return (
    <div class="contents">
      <h1>Explain a run</h1>
      <p class="hint">
        <code>quorate simulate</code> and <code>quorate exam</code> print a line for each violated
        invariant. This page shows the steps that led to it.
      </p>
      <form onSubmit={onSubmit}>
        <input
          id="line"
          aria-label="A line of quorate replay"
          placeholder="raft@1,seed=…"
          required
        />
        <button type="submit" class="primary">
          Explain
        </button>
      </form>
      {problem !== "" && <p class="wrong" role="alert">{`This run cannot be shown: ${problem}`}</p>}
      <ol>
        {EXAMPLES.map(([title, run]) => (
          <li key={run}>
            <a href={`${PREFIX}${run}`}>{title}</a>
          </li>
        ))}
      </ol>
    </div>
  );
}
