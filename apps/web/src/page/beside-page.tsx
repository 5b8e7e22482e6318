/** Several protocols side by side, with the same faults and operations. */

import { RunError } from "@quorate/lab";
import { type ComponentChildren, render } from "preact";

import { Contest, type Action, type Group, GROUPS } from "../beside/contest.ts";
import { tallyOf } from "../beside/tally.ts";
import type { Session } from "../play/session.ts";
import { Ring } from "../stage/ring.tsx";
import { Animation } from "./animation.ts";
import { Controls } from "./controls.tsx";
import { Navigation } from "./navigation.tsx";

const PREFIX = "#side-by-side";
const START = "logs";
const DEFAULT_SPEED = 0.1;

export class Beside {
  private readonly root: HTMLElement;
  private contest: Contest | undefined;
  private problem = "";
  private isPlaying = false;
  private speed = DEFAULT_SPEED;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows `#side-by-side` or `#side-by-side/LINE`. */
  async open(hash: string): Promise<void> {
    this.close();
    this.problem = "";
    try {
      this.contest = await Contest.open(hash.slice(PREFIX.length + 1) || START);
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      this.contest = undefined;
      this.problem = error.message;
    }
    this.draw();
  }

  close(): void {
    this.isPlaying = false;
    this.animation.stop();
  }

  private advance(passedMs: number): void {
    const { contest, speed } = this;
    contest!.seek(contest!.nowMs + passedMs * speed);
    this.draw();
  }

  private toggle(): void {
    if (this.isPlaying) return this.show(() => {});
    this.isPlaying = true;
    this.animation.start();
    this.draw();
  }

  /** Stops, and shows another moment. */
  private show(change: (contest: Contest) => void): void {
    this.close();
    change(this.contest!);
    this.save("replaceState");
  }

  private perform(action: Action): void {
    this.contest!.perform(action);
    this.save("pushState");
  }

  private save(how: "pushState" | "replaceState"): void {
    history[how](null, "", `${PREFIX}/${this.contest!.line}`);
    this.draw();
  }

  /** Returns whether the key has a meaning. */
  press(key: string): boolean {
    const { contest } = this;
    if (contest === undefined) return false;
    const action = actionsOf(contest.group).find((each) => each.key === key)?.action;
    if (key === " ") this.toggle();
    else if (key === ".") this.show(() => contest.step());
    else if (key === "ArrowLeft") this.show(() => contest.seek(contest.nowMs - 20));
    else if (key === "ArrowRight") this.show(() => contest.seek(contest.nowMs + 20));
    else if (action === undefined) return false;
    else this.perform(action);
    return true;
  }

  private draw(): void {
    const { contest, problem, isPlaying, speed } = this;
    render(
      <>
        <header>
          <Navigation current="side-by-side" />
          {contest !== undefined && <Choice contest={contest} />}
        </header>
        {contest === undefined ? (
          <main class="problem">
            <h1>This address shows no run</h1>
            <p>{problem}</p>
            <a href={PREFIX}>Start a new run</a>
          </main>
        ) : (
          <main class="beside">
            <div class="headline">
              <h1>The same faults, the same clients</h1>
              <p>{`Each button acts on all protocols at once. Each has its own ${contest.group.leader}.`}</p>
            </div>
            <Actions group={contest.group} onPerform={(action) => this.perform(action)} />
            <Tallies contest={contest} />
            {contest.sessions.map((session) => (
              <Cluster key={session.display.title} session={session} />
            ))}
            <section class="card time" aria-label="Time">
              <Controls
                session={contest}
                isPlaying={isPlaying}
                speed={speed}
                onPlay={() => this.toggle()}
                onSpeed={(wanted) => {
                  this.speed = wanted;
                  this.draw();
                }}
                onSeek={(ms) => this.show(() => contest.seek(ms))}
                onStep={() => this.show(() => contest.step())}
              />
            </section>
          </main>
        )}
      </>,
      this.root,
    );
  }
}

/** Selects the protocols, or another seed. The address changes, and so the page. */
function Choice({ contest: { group, seed } }: { readonly contest: Contest }): ComponentChildren {
  return (
    <>
      <label>
        <span class="unseen">Protocols</span>
        <select
          id="group"
          value={group.name}
          onChange={({ currentTarget }) => {
            location.hash = `${PREFIX}/${currentTarget.value},seed=${seed}`;
          }}
        >
          {GROUPS.map(({ name, title }) => (
            <option key={name} value={name}>
              {title}
            </option>
          ))}
        </select>
      </label>
      <a href={`${PREFIX}/${group.name},seed=${seed + 1}`}>Another seed</a>
    </>
  );
}

function actionsOf({ leader, operation }: Group) {
  return [
    { action: "ask", key: operation[0]!.toLowerCase(), label: operation },
    { action: "crash", key: "c", label: `Crash the ${leader}` },
    { action: "isolate", key: "i", label: `Isolate the ${leader}` },
    { action: "repair", key: "h", label: "Repair everything" },
  ] as const;
}

function Actions({
  group,
  onPerform,
}: {
  readonly group: Group;
  readonly onPerform: (action: Action) => void;
}): ComponentChildren {
  return (
    <div class="buttons" role="group" aria-label="Clients and faults">
      {actionsOf(group).map(({ action, key, label }) => (
        <button
          key={action}
          type="button"
          id={action}
          title={`Key: ${key}`}
          onClick={() => onPerform(action)}
        >
          {label}
        </button>
      ))}
    </div>
  );
}

function Tallies({ contest: { sessions, group } }: { readonly contest: Contest }) {
  return (
    <section class="card tallies" aria-label="Counts">
      <table>
        <thead>
          <tr>
            <th scope="col">{`Until ${Math.round(sessions[0]!.nowMs)} ms`}</th>
            <th scope="col">messages</th>
            <th scope="col">disk writes</th>
            <th scope="col">operations</th>
            <th scope="col">{group.interruption}</th>
          </tr>
        </thead>
        <tbody>
          {sessions.map((session) => {
            const { messages, writes, served, interruptedMs } = tallyOf(session, group);
            const { title } = session.display;
            return (
              <tr key={title}>
                <th scope="row">{title}</th>
                <td>{messages}</td>
                <td>{writes}</td>
                <td>{served}</td>
                <td>{`${interruptedMs} ms`}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}

function Cluster({ session }: { readonly session: Session }): ComponentChildren {
  const { display, frame, line } = session;
  const { text, tone } = display.headline(frame);
  return (
    <section class="card cluster" aria-label={display.title}>
      <h2>
        {display.title} <a href={`#${line}`}>Play on alone</a>
      </h2>
      <p class={tone}>{text}</p>
      <Ring frame={frame} display={display} />
    </section>
  );
}
