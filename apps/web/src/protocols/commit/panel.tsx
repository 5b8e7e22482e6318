/** The state of each transaction at each node. */

import type { ComponentChildren } from "preact";

import type { CommitView, TxState } from "./view.ts";
import type { PanelProps } from "../display.ts";
import { ColumnHeadings, NodeHeading } from "../../stage/headings.tsx";

/** Number of columns. */
const SHOWN = 3;

export function CommitPanel({ frame, onSelect }: PanelProps<CommitView>): ComponentChildren {
  const all = new Set(frame.nodes.flatMap(({ view }) => [...(view?.states.keys() ?? [])]));
  const transactions = [...all].toSorted().slice(-SHOWN);
  return (
    <section class="card logs" aria-label="Transactions">
      <h2>Transactions</h2>
      {transactions.length === 0 && <p class="hint">None yet.</p>}
      <table>
        <ColumnHeadings columns={transactions} />
        <tbody>
          {frame.nodes.map(({ id, view }) => (
            <tr key={id}>
              <NodeHeading id={id} onSelect={onSelect} />
              {view === undefined ? (
                <td class="down" colSpan={Math.max(1, transactions.length)}>
                  down: what its disk holds is kept
                </td>
              ) : (
                transactions.map((tx) => <Cell key={tx} state={view.states.get(tx)} />)
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Cell({ state }: { readonly state: TxState | undefined }): ComponentChildren {
  if (state === undefined) return <td />;
  const stage = state === "committed" ? "committed" : state === "aborted" ? "aborted" : "stored";
  return (
    <td>
      <span class={`entry ${stage}`}>{state}</span>
    </td>
  );
}
