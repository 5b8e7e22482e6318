/**
 * Shows live changes under a key prefix or in a znode subtree. The watch starts only when the reader asks, because it
 * occupies one of the browser's few connections to the node.
 */

import type { Change, Changes } from "@quorate/service/view-responses";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";

import { linkTo } from "./address.ts";
import { useHeaders } from "./credentials.ts";
import { ValuePreview } from "./details.tsx";
import { post } from "./requests.ts";

const KEPT = 100;

/** One line in the list: a change, or a message about the watch itself. */
interface Line {
  readonly id: number;
  readonly content: Change | string;
}

interface WatchProps {
  readonly group: string;
  readonly path: string;
  readonly isOffered: boolean;
}

export function Watch({ group, path, isOffered }: WatchProps): ComponentChildren {
  const headers = useHeaders(group);
  const [isOn, setOn] = useState(false);
  const [lines, setLines] = useState<readonly Line[]>([]);
  const add = (...contents: readonly Line["content"][]): void =>
    setLines((before) => {
      const added = contents.map((content, at) => ({ id: (before[0]?.id ?? 0) + 1 + at, content }));
      return [...added.toReversed(), ...before].slice(0, KEPT);
    });
  useEffect(() => {
    if (!isOn) return undefined;
    const stop = new AbortController();
    const read = (response: Response): Promise<void> => {
      add("The watch has started.");
      return readLines(response, ({ changes, isIncomplete }) => {
        if (changes.length > 0) add(...changes);
        if (isIncomplete) add("Some changes may be missing here.");
      });
    };
    const follow = async (): Promise<void> => {
      const { refusal } = await post(`/views/${group}/watch`, { path }, headers, read, stop.signal);
      const reason = refusal && !stop.signal.aborted ? `: ${refusal.error}` : "";
      add(`The watch has ended${reason}.`);
      if (!stop.signal.aborted) setOn(false);
    };
    void follow();
    return () => stop.abort();
  }, [isOn]);
  if (!isOffered && lines.length === 0) return undefined;
  return (
    <section class="card titled watch">
      <h2>Changes</h2>
      <p class="control">
        <button type="button" class={isOn ? undefined : "primary"} onClick={() => setOn(!isOn)}>
          {isOn ? "Stop" : "Watch"}
        </button>
      </p>
      {lines.length === 0 && (
        <p class="hint">
          Press Watch to see changes {path === "" ? "to any key" : `at or below ${path}`} as they happen, newest first.
        </p>
      )}
      {lines.length > 0 && (
        <ol id="changes" tabIndex={0} aria-label="Changes">
          {lines.map(({ id, content }) => (
            <li key={id}>
              {typeof content === "string" ? <i class="hint">{content}</i> : described(content, group, path)}
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}

function described({ type, path: chosen, revision, value }: Change, tab: string, path: string): ComponentChildren {
  return (
    <>
      <span class={`hint ${type}`}>{type}</span> <a href={linkTo({ tab, path, chosen })}>{chosen}</a>{" "}
      <span class="hint">{revision}</span>
      {value !== undefined && value.bytes > 0 && (
        <div>
          <ValuePreview value={value} />
        </div>
      )}
    </>
  );
}

async function readLines(response: Response, onLine: (changes: Changes) => void): Promise<void> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split("\n");
    rest = lines.pop()!;
    // The cast is safe because the page and the node that serves it come from the same build.
    for (const line of lines) onLine(JSON.parse(line) as Changes);
  }
}
