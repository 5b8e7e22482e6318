/** One lesson: the cluster at a moment, a question, and the answer. */

import type { ComponentChildren } from "preact";

import type { Lesson, Step } from "../protocols/lesson.ts";
import type { Session } from "../play/session.ts";
import { Picture } from "../stage/picture.tsx";
import { storyOf } from "../stories/catalogue.ts";
import { Moment } from "./commentary.tsx";

interface LessonPageProps {
  readonly lesson: Lesson;
  readonly session: Session;
  readonly step: number;
  readonly chosen: number | undefined;
  readonly next: Lesson | undefined;
  readonly onChoose: (answer: number) => void;
  readonly onNext: () => void;
  readonly onWatch: () => void;
}

export function LessonPage(props: LessonPageProps): ComponentChildren {
  const { lesson, session, step, next } = props;
  const { display, frame } = session;
  const current = lesson.steps[step];
  const Panel = display.panel;
  return (
    <main class="screen lesson">
      <div class="first">
        <div class="headline">
          <h1 tabIndex={-1}>{lesson.title}</h1>
          <p>{lesson.source}</p>
        </div>
        <section class="card stage" aria-label="Cluster">
          <Picture frame={frame} display={display} />
          <Moment session={session} />
        </section>
        {current === undefined ? (
          <End lesson={lesson} next={next} line={session.line} />
        ) : (
          <Question {...props} current={current} />
        )}
      </div>
      <div class="side">
        {frame.finding !== undefined && <p class="card violated">{frame.finding.text}</p>}
        <details class="card guide">
          <summary>How to read the picture</summary>
          {display.guide} <a href={`#story/${storyOf(display.subject.name)!.name}`}>Read the story</a> for the basics.
        </details>
        {Panel && <Panel frame={frame} />}
      </div>
    </main>
  );
}

function Question({
  lesson,
  session,
  step,
  chosen,
  current,
  onChoose,
  onNext,
  onWatch,
}: LessonPageProps & { readonly current: Step }): ComponentChildren {
  return (
    <section class={`card question${chosen === undefined ? "" : " answered"}`} aria-label="Question" tabIndex={-1}>
      <p class="given">
        <span class="hint">{`Question ${step + 1} of ${lesson.steps.length}`}</span> {current.text}
      </p>
      <p class="asked">{current.question}</p>
      <ol>
        {current.answers.map((answer, i) => (
          <li key={answer}>
            <button
              type="button"
              class={verdictOf(i, chosen, current.right)}
              disabled={chosen !== undefined}
              onClick={() => onChoose(i)}
            >
              <b>{markOf(i, chosen, current.right)}</b>
              {answer}
            </button>
          </li>
        ))}
      </ol>
      <div aria-live="polite">
        {chosen !== undefined && (
          <>
            <p>
              <b class={chosen === current.right ? "right" : "wrong"}>
                {chosen === current.right ? "Right. " : "Not quite. "}
              </b>
              {current.because}
            </p>
            <p class="buttons">
              <button type="button" class="primary" id="next" onClick={onNext}>
                Continue
              </button>
              <button type="button" id="watch" onClick={onWatch}>
                Watch it happen
              </button>
              <a href={`#${session.line}`}>Open in free play</a>
            </p>
          </>
        )}
      </div>
    </section>
  );
}

function verdictOf(answer: number, chosen: number | undefined, right: number): string {
  if (chosen === undefined) return "answer";
  if (answer === right) return "answer right";
  return answer === chosen ? "answer wrong" : "answer";
}

/**
 * Returns the symbol in front of an answer: its number until the reader has chosen, and then a tick or a cross, so that
 * the result does not rely on colour.
 */
function markOf(answer: number, chosen: number | undefined, right: number): string {
  if (chosen === undefined) return `${answer + 1}`;
  if (answer === right) return "✓";
  return answer === chosen ? "✕" : " ";
}

function End({
  lesson,
  next,
  line,
}: Pick<LessonPageProps, "lesson" | "next"> & { readonly line: string }): ComponentChildren {
  return (
    <section class="card question" aria-label="Summary" tabIndex={-1}>
      <p class="hint">Summary</p>
      <p class="asked">{lesson.conclusion}</p>
      <p class="buttons">
        {next !== undefined && (
          <a class="button primary" id="next-lesson" href={`#lessons/${next.name}`}>
            {`Next: ${next.title}`}
          </a>
        )}
        <a href={`#${line}`}>Open in free play</a>
        <a href="#lessons">All quizzes</a>
      </p>
    </section>
  );
}
