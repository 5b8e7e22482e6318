/**
 * Shows the transactions in doubt, as `quorate tx list` does, and the branches that other coordinators have prepared in
 * this cluster.
 */

import type { Listing, TxView } from "@quorate/commit/ledger";
import type { ComponentChildren } from "preact";

import { ENDPOINTS } from "./actions.tsx";
import { useHeaders } from "./credentials.ts";
import { count, duration } from "./format.ts";
import { Pager, usePages } from "./pager.tsx";
import { usePolled } from "./requests.ts";
import { Refused } from "./sign-in.tsx";

/** The pause between polls. It is long because each poll queries all participants. */
const PAUSE_MS = 5000;
const PAGE = 50;

interface TransactionsProps {
  readonly nowMs: number;
  /** The names of the groups that are etcd stores. */
  readonly keyspaces: readonly string[];
}

export function Transactions({ nowMs, keyspaces }: TransactionsProps): ComponentChildren {
  return (
    <>
      <OwnTransactions nowMs={nowMs} />
      {keyspaces.map((group) => (
        <ForeignBranches key={group} keyspace={group.replace("keyspace-", "")} />
      ))}
    </>
  );
}

function OwnTransactions({ nowMs }: { readonly nowMs: number }): ComponentChildren {
  const { value, refusal } = usePolled<Listing>("/transactions/list", {}, useHeaders(""), PAUSE_MS) ?? {};
  const pages = usePages("");
  const all = value?.transactions.toSorted((a, b) => a.deadlineMs - b.deadlineMs) ?? [];
  const problems = Object.entries(value?.problems ?? {});
  const from = Number(pages.from);
  return (
    <section class="card titled" id="in-doubt">
      <h2>
        <b>Transactions in doubt</b>
      </h2>
      <Refused refusal={refusal} />
      {problems.map(([name, reason]) => (
        <p key={name} class="bad">{`Cannot list the transactions of ${name}: ${reason}`}</p>
      ))}
      {value !== undefined && all.length === 0 && (
        <p>No transaction is in doubt{problems.length > 0 && " at the other participants"}.</p>
      )}
      <Pager pages={pages} next={from + PAGE < all.length ? String(from + PAGE) : undefined} />
      {all.length > 0 && (
        <>
          <table class="things queues" aria-label="Transactions in doubt">
            <thead>
              <tr>
                <th>Transaction</th>
                <th>Outcome</th>
                <th>Branches</th>
              </tr>
            </thead>
            <tbody>{all.slice(from, from + PAGE).map((tx) => rowOf(tx, nowMs))}</tbody>
          </table>
          <p class="hint">
            These transactions have not finished in all of their databases. A branch is the part in one database, and
            keeps its locks while it is prepared. To finish a transaction now, or abort it if it is undecided, run{" "}
            <code>npx quorate tx resolve TRANSACTION --endpoints {ENDPOINTS}</code>
          </p>
        </>
      )}
    </section>
  );
}

function rowOf({ tx, state, decidedMs, deadlineMs, branches }: TxView, nowMs: number): ComponentChildren {
  const ago = (atMs: number): string => `${duration(Math.max(0, nowMs - atMs))} ago`;
  const deadline = deadlineMs > nowMs ? `in ${duration(deadlineMs - nowMs)}` : ago(deadlineMs);
  return (
    <tr key={tx}>
      <th scope="row">{tx}</th>
      <td data-label="Outcome">
        <b>{state}</b>{" "}
        <span class="hint">{decidedMs === null ? `deadline ${deadline}` : `decided ${ago(decidedMs)}`}</span>
      </td>
      <td data-label="Branches">
        <ul>
          {branches.map((branch) => (
            <li key={branch.participant}>
              <b>{branch.participant}</b>{" "}
              <span class={branch.state === "contrary" ? "bad" : undefined}>{branch.state}</span>
            </li>
          ))}
        </ul>
      </td>
    </tr>
  );
}

function ForeignBranches({ keyspace }: { readonly keyspace: string }): ComponentChildren {
  const path = "/transactions/branch/in-doubt";
  const { txs = [] } = usePolled<{ txs: readonly string[] }>(path, { keyspace }, {}, PAUSE_MS)?.value ?? {};
  if (txs.length === 0) return undefined;
  return (
    <section class="card">
      <h2>
        <b>Prepared in {keyspace}</b> and waiting for another coordinator to commit or abort them
      </h2>
      <ul class="path">
        {txs.slice(0, PAGE).map((tx) => (
          <li key={tx}>{tx}</li>
        ))}
        {txs.length > PAGE && <li class="hint">and {count(txs.length - PAGE)} more</li>}
      </ul>
    </section>
  );
}
