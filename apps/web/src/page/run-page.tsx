/**
 * The "Explain a run" view. It shows the final moment of a run from `quorate replay`, `simulate` or `exam`, and
 * explains what led to it.
 */

import { encodeRun, RunError, shrink, type TraceEvent } from "@quorate/lab";
import { type ComponentChildren, render } from "preact";

import { Session } from "../play/session.ts";
import { Causes, Verdict } from "../runs/explained.tsx";
import { explain, type Explanation } from "../runs/explanation.ts";
import { Picture } from "../stage/picture.tsx";
import { type LabRoute, routeAt } from "./address.ts";
import { Controls } from "./controls.tsx";
import { Navigation } from "./navigation.tsx";
import { Player } from "./player.ts";
import { EXAMPLES } from "./run-examples.ts";
import { Events, Moment } from "./commentary.tsx";

const PREFIX = "#run/";

interface Shown extends LabRoute {
  readonly explanation: Explanation;
  /** The session on screen: either the original run, or the same run with its planted bug turned off. */
  readonly session: Session;
  readonly selected: TraceEvent | undefined;
}

export class RunViewer {
  private readonly root: HTMLElement;
  private readonly player: Player = new Player(() => this.draw());
  private shown: Shown | undefined;
  private problem = "";

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /**
   * Opens the URL `#run/LINE`, where LINE is a run as `quorate replay` takes it. If LINE is missing or invalid, shows a
   * form that asks for it.
   */
  async open(hash: string): Promise<void> {
    try {
      if (hash.length > PREFIX.length) {
        const place = await routeAt(hash.slice(PREFIX.length));
        return this.show(place, explain(place.display.subject, place.run), false);
      }
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      this.problem = error.message;
    }
    this.draw();
  }

  close(): void {
    this.player.stop();
  }

  press(key: string): boolean {
    return this.shown !== undefined && this.player.press(key);
  }

  private show({ display, run }: LabRoute, explanation: Explanation, isWithoutBug: boolean): void {
    const bug = isWithoutBug ? undefined : run.bug;
    const session = new Session(display, { ...run, bug, until: explanation.endMs });
    this.shown = { display, run, explanation, session, selected: undefined };
    this.player.load(session, display.speed);
    this.draw();
  }

  private select(selected: TraceEvent): void {
    this.shown = { ...this.shown!, selected };
    this.player.seek(selected.atMs);
  }

  /** Shrinks the failing run and puts the result in the URL, which then opens it. */
  private shrink(): void {
    const { display, run } = this.shown!;
    const { subject } = display;
    location.hash = `${PREFIX}${encodeRun(shrink(subject, run).run, subject)}`;
  }

  private draw(): void {
    const { shown, problem } = this;
    render(
      <>
        <header>
          <Navigation current="run" protocol={shown?.run.subject} />
        </header>
        {shown === undefined ? <Start problem={problem} /> : this.page(shown)}
      </>,
      this.root,
    );
  }

  private page(shown: Shown): ComponentChildren {
    const { display, run, explanation, session, selected } = shown;
    const { frame } = session;
    return (
      <main class="screen explained">
        <div class="first">
          <Verdict {...explanation} />
          <section class="card stage" aria-label="Cluster">
            <Picture frame={frame} display={display} />
            <Moment session={session}>
              <a href={`#${session.line}`}>Open in free play</a>
            </Moment>
          </section>
          <Controls player={this.player} />
        </div>
        <div class="side">
          <Causes
            explanation={explanation}
            nodes={session.recording.nodes}
            isWithoutBug={session.run.bug !== run.bug}
            selected={selected}
            onSelect={(event) => this.select(event)}
            onWithoutBug={(isWithoutBug) => this.show(shown, explanation, isWithoutBug)}
            onShrink={() => this.shrink()}
          />
        </div>
        <div class="below">
          {display.panel && <display.panel frame={frame} />}
          <Events frame={frame} onSeek={(ms) => this.player.seek(ms)} />
          <section class="card">
            <h2>In a terminal</h2>
            <code>{`quorate replay --causes ${encodeRun(run, display.subject)}`}</code>
          </section>
        </div>
      </main>
    );
  }
}

/** A form that asks for a line of `quorate replay`. Submitting it changes the URL, which then opens the run. */
function Start({ problem }: { readonly problem: string }): ComponentChildren {
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const text = document.querySelector<HTMLInputElement>("#line")!.value;
    location.hash = `${PREFIX}${text.trim().replace(/^quorate (?:replay|lab) (--\S+ )*/, "")}`;
  };
  return (
    <main class="contents">
      <h1>Find out why a run failed</h1>
      <p class="hint">
        <code>quorate simulate</code> and <code>quorate exam</code> print a line for each violated invariant. This page
        shows it in the protocol's picture, beside the steps that led to it.
      </p>
      <form onSubmit={onSubmit}>
        <input id="line" aria-label="A line of quorate replay" placeholder="raft@1,seed=…" required />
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
    </main>
  );
}
