/** The logs of all nodes. */

import type { ComponentChildren } from "preact";

import type { FrameNode } from "../../play/frame.ts";
import type { PanelProps } from "../display.ts";
import { IndexTable, type Item, type Stage } from "../../stage/index-table.tsx";
import type { LogView } from "../log/view.ts";

const LEGEND = [
  ["sent", "received"],
  ["stored", "on disk"],
  ["committed", "committed"],
] as const;

export function LogPanel({ frame, onSelect }: PanelProps<LogView>): ComponentChildren {
  return (
    <IndexTable title="Logs" frame={frame} legend={LEGEND} stageOf={stageOf} onSelect={onSelect} />
  );
}

function stageOf({ view, unsyncedFrom }: FrameNode<LogView>, { index }: Item): Stage {
  if (index <= view!.commitIndex) return "committed";
  return index >= unsyncedFrom ? "sent" : "stored";
}
