/** The page for an invalid address. */

import type { ComponentChildren } from "preact";

/**
 * Shows why the URL is invalid, with a link that starts a new run.
 * @param start - The address of a new run.
 */
export function Problem({ text, start }: { readonly text: string; readonly start: string }): ComponentChildren {
  return (
    <main class="problem">
      <h1>This link describes no run</h1>
      <p>{text}</p>
      <a href={start}>Start a new run</a>
    </main>
  );
}
