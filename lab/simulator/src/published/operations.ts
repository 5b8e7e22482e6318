/**
 * A history variable that records the clients' operations on a register. It stores no times, only which operations
 * returned before others were invoked. Runs that agree on this therefore share one state in the model checker. A model
 * that calls these functions in an invalid order has a bug.
 */

import { invariant, type NodeId } from "@quorate/kernel";

import type { Call, RegisterOp } from "../judge/index.ts";

/**
 * Says when an operation was invoked, without using a clock. It maps each other client to the number of that client's
 * operations that had returned by then. Counts of zero are omitted.
 */
type Before = Readonly<Record<NodeId, number>>;

interface Invoked {
  readonly before: Before;
  /** The value to write, or `undefined` for a read. */
  readonly write: string | undefined;
}

interface Returned extends Invoked {
  readonly read: string | undefined;
}

interface Client {
  readonly returned: readonly Returned[];
  readonly current: Invoked | undefined;
}

export type Operations = Readonly<Record<NodeId, Client>>;

export const NO_OPERATIONS: Operations = {};

export function invoked(operations: Operations, client: NodeId, write: string | undefined): Operations {
  const before: Record<NodeId, number> = {};
  for (const [other, { returned }] of Object.entries(operations)) {
    if (other !== client && returned.length > 0) before[other] = returned.length;
  }
  const { returned } = operations[client] ?? { returned: [] };
  return { ...operations, [client]: { returned, current: { before, write } } };
}

export function returned(operations: Operations, client: NodeId, read: string | undefined): Operations {
  const { returned, current } = operations[client]!;
  invariant(current !== undefined, "only invoked operations return");
  const all = [...returned, { ...current, read }];
  return { ...operations, [client]: { returned: all, current: undefined } };
}

/**
 * The history stores only an order, but the linearizability checker needs times, so this function makes some up. An
 * invocation gets an even time: twice the number of operations that had returned before it. A return gets the latest
 * odd time that keeps it before all invocations known to follow it.
 */
export function callsOf(operations: Operations): readonly Call<RegisterOp>[] {
  const invocations = Object.entries(operations).flatMap(([client, { returned, current }]) =>
    [...returned, ...(current === undefined ? [] : [current])].map(({ before }, index) => {
      const known: Before = { ...before, [client]: index };
      return { known, time: 2 * Object.values(known).reduce((sum, count) => sum + count, 0) };
    }),
  );
  const latest = Math.max(0, ...invocations.map(({ time }) => time)) + 1;
  const end = (client: NodeId, index: number): number => {
    const later = invocations.filter(({ known }) => (known[client] ?? 0) > index);
    return Math.min(latest, ...later.map(({ time }) => time - 1));
  };
  const calls: Call<RegisterOp>[] = [];
  let next = 0;
  for (const [client, { returned, current }] of Object.entries(operations)) {
    for (const [index, { write, read }] of returned.entries()) {
      const call = invocations[next++]!.time;
      calls.push({ op: opOf(write, read), call, ret: end(client, index) });
    }
    if (current === undefined) continue;
    const call = invocations[next++]!.time;
    // A pending read is left out, because it cannot affect the verdict.
    if (current.write !== undefined) calls.push({ op: opOf(current.write, undefined), call });
  }
  return calls;
}

function opOf(write: string | undefined, read: string | undefined): RegisterOp {
  if (write !== undefined) return { type: "write", value: write };
  return { type: "read", value: read ?? null };
}
