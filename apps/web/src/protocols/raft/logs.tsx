/**
 * Draws the Raft logs in two ways: each log's last entries below its node in the ring, and all logs together in a
 * table.
 */

import type { ComponentChildren } from "preact";

import type { FrameNode } from "../../play/frame.ts";
import type { Point } from "../../stage/shapes.tsx";
import type { PanelProps } from "../display.ts";
import type { LogView } from "../log/view.ts";

type Node = FrameNode<LogView>;

/** The stages that an entry goes through on a node, with their labels. Each stage has its own border and colour. */
const STAGES = { sent: "received", stored: "on disk", committed: "committed" } as const;
/** How many entries the table shows. `BOXES` is how many are shown below a node in the ring. */
const COLUMNS = 7;
const BOXES = 5;
/** The side length in pixels of an entry's box. */
export const BOX = 16;

function stageOf({ view, unsyncedFrom }: Node, index: number): keyof typeof STAGES {
  if (index <= view!.commitIndex) return "committed";
  return index >= unsyncedFrom ? "sent" : "stored";
}

/**
 * Draws a node's last entries as boxes labelled with their terms, as in the paper's figures. `at` is the middle of the
 * row's upper edge.
 */
export function LogEnd({ node, at }: { readonly node: Node; readonly at: Point }): ComponentChildren {
  const items = node.view?.items.slice(-BOXES) ?? [];
  return items.map(({ index, text, sub }, i) => {
    const x = at.x + (i - items.length / 2) * BOX;
    const stage = stageOf(node, index);
    return (
      <g key={index} class={`box ${stage}`}>
        <title>{`Entry ${index} of term ${sub}, ${text}: ${STAGES[stage]}`}</title>
        <rect x={x + 1} y={at.y} width={BOX - 2} height={BOX - 2} rx={2} />
        <text x={x + BOX / 2} y={at.y + BOX - 5}>
          {sub}
        </text>
      </g>
    );
  });
}

/** Shows all nodes' logs in a table, with one column for each log index. */
export function LogTable({ frame }: PanelProps<LogView>): ComponentChildren {
  const last = Math.max(COLUMNS, ...frame.nodes.map(({ view }) => view?.lastIndex ?? 0));
  const indices = Array.from({ length: COLUMNS }, (_, i) => last - COLUMNS + 1 + i);
  return (
    <section class="card logs" aria-label="Logs">
      <h2>
        Logs
        <span class="legend">
          {Object.entries(STAGES).map(([stage, text]) => (
            <span key={stage} class={`entry ${stage}`}>
              {text}
            </span>
          ))}
        </span>
      </h2>
      <table>
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">Node</span>
            </th>
            {indices.map((index) => (
              <th key={index} scope="col">
                {index}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {frame.nodes.map((node) => (
            <tr key={node.id}>
              <th scope="row">{node.id}</th>
              {node.view === undefined ? (
                <td class="down" colSpan={COLUMNS}>
                  down: what its disk holds is kept
                </td>
              ) : (
                indices.map((index) => <Cell key={index} node={node} index={index} />)
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Cell({ node, index }: { readonly node: Node; readonly index: number }): ComponentChildren {
  const item = node.view!.items.find((each) => each.index === index);
  if (item === undefined) return <td />;
  const stage = stageOf(node, index);
  return (
    <td>
      <span class={`entry ${stage}`} title={`${item.text}, term ${item.sub}: ${STAGES[stage]}`}>
        {item.text}
        <sub>{item.sub}</sub>
      </span>
    </td>
  );
}
