/** The Explore view, in which the reader walks through a model checker's states one step at a time. */

import { type ComponentChildren, render } from "preact";

import type { WalkState, Walk } from "../explore/walk.ts";
import { WALKS } from "../explore/walks.ts";
import { Navigation } from "./navigation.tsx";

const PREFIX = "#explore";
/** Maximum number of states that a search for a violation visits. Visiting this many takes a few seconds. */
const SEARCHED = 100_000;

export class Explorer {
  private readonly root: HTMLElement;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows `#explore` or `#explore/MODEL/0.2.1`, where the numbers are the indexes of the chosen steps. */
  open(hash: string): Promise<void> {
    const [, name, steps = ""] = hash.split("/");
    const walk = WALKS.find((each) => each.name === name);
    const choices = steps === "" ? [] : steps.split(".").map(Number);
    render(
      <>
        <header>
          <Navigation current="explore" protocol={walk?.name} />
        </header>
        {walk === undefined ? <Contents /> : <Explored walk={walk} choices={choices} />}
      </>,
      this.root,
    );
    return Promise.resolve();
  }

  close(): void {}

  press(): boolean {
    return false;
  }
}

function Contents(): ComponentChildren {
  return (
    <main class="contents">
      <h1>Explore</h1>
      <p class="hint">
        A model checker tries every order of events of a small cluster. Here you choose the next event yourself.
      </p>
      <ol>
        {WALKS.map(({ name, title, summary }) => (
          <li key={name}>
            <a href={`${PREFIX}/${name}`}>{title}</a>
            <span class="hint">{summary}</span>
          </li>
        ))}
      </ol>
    </main>
  );
}

interface ExploredProps {
  readonly walk: Walk;
  readonly choices: readonly number[];
}

function Explored({ walk, choices }: ExploredProps): ComponentChildren {
  let place: WalkState;
  try {
    place = walk.at(choices);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return (
      <main class="problem">
        <h1>There is no such state</h1>
        <p>{error.message}</p>
        <a href={`${PREFIX}/${walk.name}`}>Go to the first state</a>
      </main>
    );
  }
  const { next, broken, taken } = place;
  const toState = (steps: readonly number[]): string => `${PREFIX}/${walk.name}/${steps.join(".")}`;
  return (
    <main class="run explore">
      <div class={`headline ${broken === undefined ? "good" : "bad"}`}>
        <h1>{broken === undefined ? "All invariants hold" : "An invariant is violated"}</h1>
        <p>{broken ?? `${walk.title}. ${walk.summary}`}</p>
      </div>
      <section class="card" aria-label="Next steps">
        <h2>{next.length === 0 ? "Nothing more can happen" : "Choose what happens next"}</h2>
        <ol class="steps">
          {next.map((text, i) => (
            <li key={i}>
              <a href={toState([...choices, i])}>{text}</a>
            </li>
          ))}
        </ol>
      </section>
      <div class="side">
        <State place={place} />
        <section class="card" aria-label="Steps so far">
          <h2>Steps so far</h2>
          <ol class="steps">
            <li>
              <a href={toState([])}>All nodes have started</a>
            </li>
            {taken.map((text, i) => (
              <li key={i}>
                <a href={toState(choices.slice(0, i + 1))}>{text}</a>
              </li>
            ))}
          </ol>
          <Search walk={walk} />
        </section>
        <details class="card">
          <summary>{`The ${walk.rules.length} invariants`}</summary>
          <ul>
            {walk.rules.map(({ name, sentence }) => (
              <li key={name}>
                <b>{name}</b> {sentence}
              </li>
            ))}
          </ul>
        </details>
      </div>
    </main>
  );
}

function State({ place: { nodes, taken } }: { readonly place: WalkState }): ComponentChildren {
  return (
    <section class="card" aria-label="State">
      <h2>{taken.length === 0 ? "The first state" : `The state after step ${taken.length}`}</h2>
      <dl>
        {nodes.map(({ id, text }) => (
          <div key={id}>
            <dt>{id}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

/** Lets the model checker look for a violation, and shows it. */
function Search({ walk }: { readonly walk: Walk }): ComponentChildren {
  const onClick = ({ currentTarget }: { readonly currentTarget: HTMLButtonElement }): void => {
    const found = walk.violation(SEARCHED);
    if (found !== undefined) location.hash = `${PREFIX}/${walk.name}/${found.join(".")}`;
    else currentTarget.textContent = `None in the first ${SEARCHED.toLocaleString("en")} states`;
  };
  return (
    <button type="button" id="search" onClick={onClick}>
      Search for a violation
    </button>
  );
}
