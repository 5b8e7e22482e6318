/** The list of all lessons, by protocol. */

import type { ComponentChildren } from "preact";

import type { Protocol } from "../protocols/catalogue.ts";
import type { Lesson } from "../protocols/lesson.ts";
import { storyOf } from "../stories/catalogue.ts";

export interface Chapter {
  readonly protocol: Protocol;
  readonly lessons: readonly Lesson[];
}

export function Contents({ chapters }: { readonly chapters: readonly Chapter[] }): ComponentChildren {
  return (
    <main class="contents chapters">
      <h1>Quizzes</h1>
      <p class="hint">
        Each quiz stops a run of the real protocol, and asks you what happens next. If a protocol is new to you, read
        its story first.
      </p>
      <div>
        {chapters.map(({ protocol, lessons }) => (
          <section key={protocol.name} class="card" id={`lessons-${protocol.name}`} tabIndex={-1}>
            <h2>
              {protocol.title}
              <a href={`#story/${storyOf(protocol.name)!.name}`} aria-label={`Story: ${protocol.title}`}>
                Story
              </a>
              <a href={`#${protocol.name}`} aria-label={`Play: ${protocol.title}`}>
                Play
              </a>
            </h2>
            <ol>
              {lessons.map(({ name, title, source }) => (
                <li key={name}>
                  <a href={`#lessons/${name}`}>{title}</a>
                  <span class="hint">{source}</span>
                </li>
              ))}
            </ol>
          </section>
        ))}
      </div>
    </main>
  );
}
