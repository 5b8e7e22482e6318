/**
 * Controls playback of a run. It advances virtual time at a chosen speed, steps from event to event, or jumps to a
 * moment.
 */

import type { Session } from "../play/session.ts";
import { Animation, prefersReducedMotion } from "./animation.ts";

/** What a player controls: one run, or several runs that share a clock. */
export type Timeline = Pick<Session, "nowMs" | "furthestMs" | "endMs" | "majorTimes" | "seek" | "step">;

/** The default playback speed, in virtual milliseconds per real millisecond. A protocol's display may set another. */
export const USUAL_SPEED = 0.1;
/** One press of an arrow key moves as far as playing for this many real milliseconds would. */
const KEY_MS = 200;

export class Player {
  /** The run that is being played. {@link load} sets it. */
  timeline!: Timeline;
  isPlaying = false;
  /** The playback speed, in virtual milliseconds per real millisecond. */
  speed: number = USUAL_SPEED;
  private usualSpeed = USUAL_SPEED;
  private readonly onChange: () => void;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));

  constructor(onChange: () => void) {
    this.onChange = onChange;
  }

  /**
   * Stops playback and switches to another run. The speed that the reader chose is kept, unless the new run has a
   * different default speed.
   */
  load(timeline: Timeline, usualSpeed: number = USUAL_SPEED): void {
    this.stop();
    this.timeline = timeline;
    if (usualSpeed !== this.usualSpeed) this.speed = usualSpeed;
    this.usualSpeed = usualSpeed;
  }

  /** Starts playback automatically, unless the reader prefers reduced motion. */
  autoplay(): void {
    if (!prefersReducedMotion()) this.start();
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

  // The methods from here on handle the reader's input.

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

  /** Handles a key press, and returns whether the key is a playback shortcut. */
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
