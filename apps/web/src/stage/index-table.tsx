/** What all nodes have at each index: of their logs, or of their chains. The same index is in the same column. */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../play/frame.ts";
import { ColumnHeadings, NodeHeading } from "./headings.tsx";

/** How far an item is: each stage has a border and a colour. */
export type Stage = "sent" | "stored" | "committed";

export interface Item {
  readonly index: number;
  readonly text: string;
  /** A small addition to the text. */
  readonly sub: number | string;
}

/** What the table reads of a node. */
export interface Indexed {
  readonly lastIndex: number;
  readonly items: readonly Item[];
}

interface IndexTableProps<V extends Indexed> {
  readonly title: string;
  readonly frame: Frame<V>;
  readonly legend: readonly (readonly [Stage, string])[];
  readonly stageOf: (node: FrameNode<V>, item: Item) => Stage;
  readonly onSelect?: ((node: NodeId) => void) | undefined;
}

/** Number of columns. */
const SHOWN = 7;

export function IndexTable<V extends Indexed>(props: IndexTableProps<V>): ComponentChildren {
  const { title, frame, legend, onSelect } = props;
  const last = Math.max(SHOWN, ...frame.nodes.map(({ view }) => view?.lastIndex ?? 0));
  const indices = Array.from({ length: SHOWN }, (_, i) => last - SHOWN + 1 + i);
  return (
    <section class="card logs" aria-label={title}>
      <h2>
        {title}
        <span class="legend">
          {legend.map(([stage, text]) => (
            <span key={stage} class={`entry ${stage}`}>
              {text}
            </span>
          ))}
        </span>
      </h2>
      <table>
        <ColumnHeadings columns={indices} />
        <tbody>
          {frame.nodes.map((node) => (
            <tr key={node.id}>
              <NodeHeading id={node.id} onSelect={onSelect} />
              {node.view === undefined ? (
                <td class="down" colSpan={SHOWN}>
                  down: what its disk holds is kept
                </td>
              ) : (
                indices.map((index) => <Cell key={index} {...props} node={node} index={index} />)
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Cell<V extends Indexed>({
  node,
  index,
  legend,
  stageOf,
}: IndexTableProps<V> & { readonly node: FrameNode<V>; readonly index: number }) {
  const item = node.view!.items.find((each) => each.index === index);
  if (item === undefined) return <td />;
  const stage = stageOf(node, item);
  const { text, sub } = item;
  const meaning = legend.find(([each]) => each === stage)?.[1];
  return (
    <td>
      <span class={`entry ${stage}`} title={`${text}, ${sub}: ${meaning}`}>
        {text}
        <sub>{sub}</sub>
      </span>
    </td>
  );
}
