/** The navigation bar: the lab's name, and links to its views. */

import type { ComponentChildren } from "preact";

interface NavigationProps {
  readonly current: "play" | "side-by-side" | "lessons" | "explore" | "run";
  /** The protocol on screen. The Play and Lessons links lead to this protocol. */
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
