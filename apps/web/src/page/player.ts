/** Moves the time of a run: at a speed, by events, or to a moment. */

import type { Session } from "../play/session.ts";
import { Animation, prefersStillness } from "./animation.ts";

/** One run, or several with a common time. */
export type Timeline = Pick<
  Session,
  "nowMs" | "furthestMs" | "endMs" | "majorTimes" | "seek" | "step"
>;

/** Virtual milliseconds per millisecond, unless a display has its own speed. */
export const USUAL_SPEED = 0.1;
/** An arrow key moves time as far as playing does in this period. */
const KEY_MS = 200;

export class Player {
  /** Set by {@link load}. */
  timeline!: Timeline;
  isPlaying = false;
  /** Virtual milliseconds per millisecond. */
  speed: number = USUAL_SPEED;
  private usualSpeed = USUAL_SPEED;
  private readonly onChange: () => void;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));

  constructor(onChange: () => void) {
    this.onChange = onChange;
  }

  /** Stops. The speed that the reader has chosen stays, unless the run has another usual one. */
  load(timeline: Timeline, usualSpeed: number = USUAL_SPEED): void {
    this.stop();
    this.timeline = timeline;
    if (usualSpeed !== this.usualSpeed) this.speed = usualSpeed;
    this.usualSpeed = usualSpeed;
  }

  /** Starts without the reader's request. */
  autoplay(): void {
    if (!prefersStillness()) this.start();
  }

  private start(): void {
    this.isPlaying = true;
    this.animation.start();
  }

  stop(): void {
    this.isPlaying = false;
    this.animation.stop();
  }

  private advance(passedMs: number): void {
    const { timeline } = this;
    timeline.seek(timeline.nowMs + passedMs * this.speed);
    if (timeline.nowMs >= timeline.endMs) this.stop();
    this.onChange();
  }

  // What the reader does.

  toggle(): void {
    const { timeline } = this;
    if (this.isPlaying) this.stop();
    else {
      if (timeline.nowMs >= timeline.endMs) timeline.seek(0);
      this.start();
    }
    this.onChange();
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    this.onChange();
  }

  seek(ms: number): void {
    this.stop();
    this.timeline.seek(ms);
    this.onChange();
  }

  step(): void {
    this.stop();
    this.timeline.step();
    this.onChange();
  }

  /** Returns whether the key has a meaning. */
  press(key: string): boolean {
    const { nowMs } = this.timeline;
    if (key === " ") this.toggle();
    else if (key === ".") this.step();
    else if (key === "ArrowLeft") this.seek(nowMs - KEY_MS * this.speed);
    else if (key === "ArrowRight") this.seek(nowMs + KEY_MS * this.speed);
    else return false;
    return true;
  }
}
