/** The navigation bar: the lab's name, and links to its views. */

import type { ComponentChildren } from "preact";

interface NavigationProps {
  readonly current: "stories" | "play" | "side-by-side" | "lessons" | "explore" | "run";
  /** The protocol on screen. The links to the quizzes and to free play lead to this protocol. */
  readonly protocol?: string | undefined;
}

export function Navigation({ current, protocol = "" }: NavigationProps): ComponentChildren {
  const parts = [
    ["stories", "stories", "Stories"],
    ["lessons", protocol === "" ? "lessons" : `lessons/${protocol}`, "Quizzes"],
    ["play", protocol, "Free play"],
    ["side-by-side", "side-by-side", "Compare"],
    ["explore", "explore", "Explore"],
    ["run", "run", "Debug"],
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
