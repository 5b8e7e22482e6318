/**
 * The Zab picture: a strip that shows which phase each server is in, above a table of the servers' epochs and
 * histories.
 */

import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { StageProps } from "../display.ts";
import { Rows, type RowsOf } from "../log/rows.tsx";
import { type ZabView, zxidText } from "./view.ts";

const PHASES: readonly ZabView["phase"][] = ["election", "discovery", "synchronisation", "broadcast"];

const HISTORIES: RowsOf<ZabView> = {
  label: "Epochs and histories",
  column: (counter) => `txn ${counter}`,
  registers: [
    { heading: "accepted epoch", of: ({ acceptedEpoch }) => epochTag(acceptedEpoch) },
    { heading: "current epoch", of: ({ term }) => epochTag(term) },
  ],
  tagAt: ({ items }, place) => {
    const { sub, index } = items[place]!;
    return { text: zxidText(sub, index), tint: sub };
  },
  stages: { volatile: "not on disk yet", durable: "on disk", decided: "committed" },
};

function epochTag(epoch: number) {
  return { text: `${epoch}`, tint: epoch };
}

export function ZabPicture(props: StageProps): ComponentChildren {
  const { nodes } = props.frame as Frame<ZabView>; // Safe: the page passes only this display's frames.
  return (
    <Rows {...props} of={HISTORIES}>
      <ol class="strip phases" aria-label="Phases">
        {PHASES.map((phase) => {
          const ids = nodes.filter(({ view }) => view?.phase === phase).map(({ id }) => id);
          const isShort = ids.length <= props.width / 110;
          return (
            <li key={phase} class={ids.length > 0 ? "active" : undefined}>
              <b>{phase}</b>
              {isShort ? ids.join(" ") || "–" : `${ids.length} servers`}
            </li>
          );
        })}
      </ol>
    </Rows>
  );
}
