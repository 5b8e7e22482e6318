/** The Stories view. It shows either the list of stories, or one step of a story. */

import { render } from "preact";

import { loadStyle } from "../protocols/catalogue.ts";
import { type Listing, STORIES } from "../stories/catalogue.ts";
import { Pace } from "../stories/pace.ts";
import { simulateStory } from "../stories/simulate-story.ts";
import type { Beat, Story } from "../stories/story.ts";
import { Animation, prefersReducedMotion } from "./animation.ts";
import { saveAddress } from "./location.ts";
import { Navigation } from "./navigation.tsx";
import { StoryList, StoryPage } from "./story-page.tsx";

interface OpenStory {
  readonly listing: Listing;
  readonly story: Story;
  readonly beats: readonly Beat[];
}

export class StoryViewer {
  private readonly root: HTMLElement;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));
  private current: OpenStory | undefined;
  /** Index of the step on screen. While the story's summary is shown, it is one past the last step. */
  private index = 0;
  /** The pace of the current step while it is playing. Without one, the picture shows the end of the step. */
  private pace: Pace | undefined;
  private playedMs = 0;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows the list for `#stories`, and a step for `#story/NAME/STEP`. */
  async open(hash: string): Promise<void> {
    const [, name, step] = hash.split("/");
    const listing = STORIES.find((each) => each.name === name);
    await loadStyle("story");
    if (listing === undefined) return this.draw();
    const { story } = await listing.load();
    this.current = { listing, story, beats: await simulateStory(story) };
    this.show((Math.trunc(Number(step)) || 1) - 1, false);
  }

  close(): void {
    this.animation.stop();
  }

  /** Handles a key press, and returns whether the key is one of this view's shortcuts. */
  press(key: string): boolean {
    if (this.current === undefined) return false;
    if (key === "ArrowRight" || key === " ") this.go(this.index + 1, true);
    else if (key === "ArrowLeft") this.go(this.index - 1, false);
    else return false;
    return true;
  }

  private go(index: number, isPlayed: boolean): void {
    this.show(index, isPlayed && !prefersReducedMotion());
    saveAddress(`story/${this.current!.listing.name}/${this.index + 1}`, "replace");
  }

  private show(index: number, isPlayed: boolean): void {
    const { beats } = this.current!;
    this.index = Math.min(beats.length, Math.max(0, index));
    const beat = beats[this.index];
    this.pace = isPlayed && beat !== undefined ? new Pace(beat) : undefined;
    this.playedMs = 0;
    this.animation.start();
    this.advance(0);
    // The summary and the Next button replace each other, so the element that had the focus may be gone now.
    if (document.activeElement === document.body || document.activeElement?.closest("main") === null) {
      document.querySelector<HTMLElement>("#next, .summary")!.focus({ preventScroll: true });
    }
  }

  private get clockMs(): number {
    return this.pace?.clockAt(this.playedMs) ?? Infinity;
  }

  private advance(passedMs: number): void {
    this.playedMs += passedMs;
    if (this.clockMs === Infinity) this.animation.stop();
    this.draw();
  }

  private draw(): void {
    const { current, index } = this;
    render(
      <>
        <header>
          <Navigation current="stories" protocol={current?.listing.protocols[0]} />
        </header>
        {current === undefined ? (
          <StoryList />
        ) : (
          <StoryPage
            {...current}
            index={index}
            clockMs={this.clockMs}
            onGo={(to) => this.go(to, to > index)}
            onAgain={() => this.show(index, true)}
          />
        )}
      </>,
      this.root,
    );
  }
}
