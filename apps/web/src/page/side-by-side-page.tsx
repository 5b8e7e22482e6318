/** Several protocols side by side, with the same faults and operations. */

import { RunError } from "@quorate/lab";
import { type ComponentChildren, render } from "preact";

import { Comparison, type Action, type Group, GROUPS } from "../side-by-side/comparison.ts";
import { tallyOf } from "../side-by-side/tally.ts";
import type { Session } from "../play/session.ts";
import { Picture } from "../stage/picture.tsx";
import { Controls } from "./controls.tsx";
import { saveAddress, type Saving } from "./location.ts";
import { Navigation } from "./navigation.tsx";
import { Player } from "./player.ts";
import { Problem } from "./problem.tsx";

const PREFIX = "side-by-side";
const START = "logs";

export class SideBySide {
  private readonly root: HTMLElement;
  private readonly player: Player = new Player(() => {
    this.save(this.player.isPlaying ? "follow" : "replace");
  });
  private comparison: Comparison | undefined;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /**
   * Opens the URL `#side-by-side` or `#side-by-side/LINE`, where LINE encodes the protocols, the seed and what has
   * happened so far. Playback starts by itself if LINE has neither a time nor actions.
   */
  async open(hash: string): Promise<void> {
    const line = hash.split("/")[1] || START;
    try {
      this.comparison = await Comparison.open(line);
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      return render(<Problem text={error.message} start={`#${PREFIX}`} />, this.root);
    }
    this.player.load(this.comparison);
    if (!/until=|do=/.test(line)) {
      const { opening } = this.comparison.group;
      if (opening !== undefined) this.comparison.perform(opening);
      this.player.autoplay();
    }
    this.draw();
  }

  close(): void {
    this.player.stop();
  }

  private perform(action: Action): void {
    this.comparison!.perform(action);
    this.save("push");
  }

  private save(how: Saving): void {
    saveAddress(`${PREFIX}/${this.comparison!.line}`, how);
    this.draw();
  }

  /** Handles a key press, and returns whether the key is one of this view's shortcuts. */
  press(key: string): boolean {
    if (this.comparison === undefined) return false;
    const action = actionsOf(this.comparison.group).find((each) => each.key === key)?.action;
    if (action === undefined) return this.player.press(key);
    this.perform(action);
    return true;
  }

  private draw(): void {
    const comparison = this.comparison!;
    render(
      <>
        <header>
          <Navigation current="side-by-side" />
          <Choice comparison={comparison} />
        </header>
        <main class="beside">
          <div class="headline">
            <h1>Compare protocols under the same failures</h1>
            <p>{`Each button acts on all of these clusters at once, and each cluster has its own ${comparison.group.leader}.`}</p>
          </div>
          <Actions group={comparison.group} onPerform={(action) => this.perform(action)} />
          <Tallies comparison={comparison} />
          <div class="clusters">
            {comparison.sessions.map((session) => (
              <Cluster key={session.display.title} session={session} />
            ))}
          </div>
          <Controls player={this.player} />
        </main>
      </>,
      this.root,
    );
  }
}

/**
 * Lets the reader pick other protocols or another seed. Both controls only change the URL, which then opens the new
 * comparison.
 */
function Choice({ comparison: { group, seed } }: { readonly comparison: Comparison }): ComponentChildren {
  return (
    <>
      <select
        id="group"
        aria-label="Protocols"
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
      <a href={`#${PREFIX}/${group.name},seed=${seed + 1}`}>New run</a>
    </>
  );
}

function actionsOf({ leader, operation }: Group) {
  return [
    { action: "ask", key: operation[0]!.toLowerCase(), label: operation },
    { action: "crash", key: "c", label: `Crash the ${leader}` },
    { action: "isolate", key: "i", label: `Isolate the ${leader}` },
    { action: "repair", key: "h", label: "Repair all" },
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
    <div class="buttons acts" role="group" aria-label="Clients and faults">
      {actionsOf(group).map(({ action, key, label }) => (
        <button key={action} type="button" id={action} title={`Key: ${key}`} onClick={() => onPerform(action)}>
          {label}
        </button>
      ))}
    </div>
  );
}

function Tallies({ comparison: { sessions, group } }: { readonly comparison: Comparison }) {
  return (
    <section class="card tallies" aria-label="Counts">
      <table>
        <thead>
          <tr>
            <th scope="col">{`Until ${Math.floor(sessions[0]!.nowMs)} ms`}</th>
            <th scope="col">messages</th>
            <th scope="col">disk writes</th>
            <th scope="col">completed</th>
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
        {display.title} <a href={`#${line}`}>Open in free play</a>
      </h2>
      <p class={tone}>{text}</p>
      <Picture frame={frame} display={display} />
    </section>
  );
}
