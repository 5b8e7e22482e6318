/** The text beside a running cluster: the list of past events, and the task that the reader should try next. */

import type { ComponentChildren } from "preact";

import type { Frame } from "../play/frame.ts";
import type { Session } from "../play/session.ts";
import type { Display } from "../protocols/display.ts";

interface MomentProps {
  readonly session: Session;
  readonly children?: ComponentChildren;
}

/** The state of the cluster in one line, below its picture. */
export function Moment({ session: { display, frame }, children }: MomentProps): ComponentChildren {
  const { finding } = frame;
  return (
    <p class="moment">
      <time>{`${Math.floor(frame.atMs)} ms`}</time>
      <span>{display.headline(frame).text}</span>
      {finding !== undefined && <span class="violated">{`${finding.invariant} is violated`}</span>}
      {children}
    </p>
  );
}

interface EventsProps {
  readonly frame: Frame;
  readonly onSeek: (ms: number) => void;
}

/** The list shows at most this many of the latest events. */
const SHOWN = 60;

export function Events({ frame, onSeek }: EventsProps): ComponentChildren {
  const { events } = frame;
  const shown = events.slice(-SHOWN).toReversed();
  return (
    <section class="card events" aria-label="Events">
      <h2>What happened</h2>
      {shown.length === 0 && <p class="hint">Nothing yet.</p>}
      <ol>
        {shown.map(({ atMs, text, isMajor }, i) => (
          <li key={events.length - i} class={isMajor ? "major" : ""}>
            <button type="button" class="plain" title="Go to this moment" onClick={() => onSeek(atMs)}>
              <time>{`${atMs} ms`}</time>
              <span>{text}</span>
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

interface GoalsProps {
  readonly display: Display;
  readonly reached: number;
}

export function Goals({ display, reached }: GoalsProps): ComponentChildren {
  const { goals, guide, subject } = display;
  const current = goals[reached];
  const last = goals[reached - 1];
  return (
    <section class="card goals" aria-label="Tasks">
      <ol class="dots">
        {goals.map(({ title }, i) => (
          <li
            key={title}
            class={i < reached ? "done" : i === reached ? "current" : ""}
            aria-current={i === reached ? "step" : undefined}
          >
            {title}
          </li>
        ))}
      </ol>
      <div aria-live="polite">
        <p class="learned">
          {last === undefined ? (
            guide
          ) : (
            <>
              <b>{last.title}: done.</b> {last.lesson}
            </>
          )}
        </p>
        <p class="task">
          {current === undefined ? (
            "You have done all the tasks. Drag the slider back, and try something different."
          ) : (
            <>
              <b>{current.title}.</b> {current.task}
            </>
          )}
        </p>
      </div>
      <a id="to-lessons" href={`#lessons/${subject.name}`}>
        Quizzes on this protocol
      </a>
    </section>
  );
}
