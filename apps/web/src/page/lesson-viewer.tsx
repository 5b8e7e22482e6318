/**
 * The Quizzes view. It shows either the list of quizzes, which the code calls lessons, or one quiz with its questions.
 */

import { render } from "preact";

import { loadLessons, PROTOCOLS } from "../protocols/catalogue.ts";
import type { Lesson } from "../protocols/lesson.ts";
import { Session } from "../play/session.ts";
import { routeAt } from "./address.ts";
import { Animation, prefersReducedMotion } from "./animation.ts";
import { type Chapter, Contents } from "./contents.tsx";
import { LessonPage } from "./lesson-page.tsx";
import { Navigation } from "./navigation.tsx";
import { USUAL_SPEED } from "./player.ts";

/**
 * Playing from one question of a lesson to the next takes at most this much real time. Longer stretches are sped up.
 */
const LONGEST_MS = 6_000;

const CHAPTERS: readonly Chapter[] = await Promise.all(
  PROTOCOLS.map(async (protocol) => ({ protocol, lessons: await loadLessons(protocol) })),
);
const LESSONS = CHAPTERS.flatMap(({ lessons }) => lessons);

interface OpenLesson {
  readonly lesson: Lesson;
  readonly session: Session;
  /** Index of the lesson's current step. It equals the number of steps once the lesson is finished. */
  readonly step: number;
  /** Index of the answer that the reader chose, or undefined while the question is open. */
  readonly chosen: number | undefined;
}

export class LessonViewer {
  private readonly root: HTMLElement;
  private current: OpenLesson | undefined;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows the list for `#lessons` or `#lessons/PROTOCOL`, and a lesson for `#lessons/NAME/STEP`. */
  async open(hash: string): Promise<void> {
    const [, name, step = "1"] = hash.split("/");
    const lesson = LESSONS.find((each) => each.name === name);
    if (lesson === undefined) {
      this.draw();
      return focus(`#lessons-${CSS.escape(name ?? "")}`);
    }
    const { display, run } = await routeAt(lesson.run);
    const session = new Session(display, run);
    const index = Math.min(lesson.steps.length, Math.max(0, (Number(step) || 1) - 1));
    session.seek(lesson.steps[index]?.atMs ?? lesson.endMs);
    this.current = { lesson, session, step: index, chosen: undefined };
    this.draw();
    focus("main h1");
  }

  close(): void {
    this.animation.stop();
  }

  /**
   * The virtual time at which playback stops: at the current question until it is answered, and then at the next one.
   */
  private get endMs(): number {
    const { lesson, step, chosen } = this.current!;
    const next = chosen === undefined ? step : step + 1;
    return lesson.steps[next]?.atMs ?? lesson.endMs;
  }

  private choose(answer: number): void {
    // The picture stays where it is, because the explanation refers to the moment of the question.
    this.current = { ...this.current!, chosen: answer };
    this.draw();
    focus("#next");
  }

  private advance(passedMs: number): void {
    const { session, lesson, step } = this.current!;
    const fromMs = lesson.steps[step]!.atMs;
    const speed = Math.max(session.display.speed ?? USUAL_SPEED, (this.endMs - fromMs) / LONGEST_MS);
    session.seek(Math.min(this.endMs, session.nowMs + passedMs * speed));
    if (session.nowMs >= this.endMs) this.animation.stop();
    this.draw();
  }

  private next(): void {
    const { lesson, step, session } = this.current!;
    this.animation.stop();
    session.seek(this.endMs);
    this.current = { lesson, session, step: step + 1, chosen: undefined };
    history.replaceState(null, "", `#lessons/${lesson.name}/${step + 2}`);
    this.draw();
    // Move the focus to the next question, because the focused button is gone and the question appears above where the
    // button was.
    focus(".question");
  }

  /** Plays the run from the answered question up to the next one. */
  private watch(): void {
    const { lesson, step, session } = this.current!;
    session.seek(prefersReducedMotion() ? this.endMs : lesson.steps[step]!.atMs);
    this.animation.start();
  }

  /** Handles a key press, and returns whether the key chose an answer. */
  press(key: string): boolean {
    const { current } = this;
    const step = current?.lesson.steps[current.step];
    const answer = Number(key) - 1;
    if (current?.chosen !== undefined || step?.answers[answer] === undefined) return false;
    this.choose(answer);
    return true;
  }

  private draw(): void {
    const { current } = this;
    render(
      <>
        <header>
          <Navigation current="lessons" protocol={current?.session.run.subject} />
        </header>
        {current === undefined ? (
          <Contents chapters={CHAPTERS} />
        ) : (
          <LessonPage
            {...current}
            next={LESSONS[LESSONS.indexOf(current.lesson) + 1]}
            onChoose={(answer) => this.choose(answer)}
            onNext={() => this.next()}
            onWatch={() => this.watch()}
          />
        )}
      </>,
      this.root,
    );
  }
}

function focus(selector: string): void {
  document.querySelector<HTMLElement>(selector)?.focus();
}
