/** The name of the page, and links to its parts. */

import type { ComponentChildren } from "preact";

interface NavigationProps {
  readonly current: "play" | "side-by-side" | "lessons" | "explore" | "run";
  /** The shown protocol, to which the links to playing and to the lessons lead. */
  readonly protocol?: string | undefined;
}

export function Navigation({ current, protocol = "" }: NavigationProps): ComponentChildren {
  const parts = [
    ["play", protocol, "Play"],
    ["lessons", protocol === "" ? "lessons" : `lessons/${protocol}`, "Lessons"],
    ["side-by-side", "side-by-side", "Side by side"],
    ["explore", "explore", "Explore"],
    ["run", "run", "Explain a run"],
  ];
  return (
    <nav aria-label="Parts of the lab">
      <span class="brand">Quorate lab</span>
      {parts.map(([part, address, text]) => (
        <a key={part} href={`#${address}`} aria-current={part === current ? "page" : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}
