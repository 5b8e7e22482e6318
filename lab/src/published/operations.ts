/**
 * A history variable that records the clients' operations on a register. It stores only which operations returned
 * before others were invoked, so that runs with the same order lead to the same state. Calling these functions in an
 * invalid order is a bug in the model.
 */

import { invariant, type NodeId } from "@quorate/kernel";

import type { Call, RegisterOp } from "../judge/index.ts";

/**
 * Places an operation in time: for each other client, how many of that client's operations had returned before this one
 * was invoked. Counts of zero are omitted.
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

export function invoked(
  operations: Operations,
  client: NodeId,
  write: string | undefined,
): Operations {
  const before: Record<NodeId, number> = {};
  for (const [other, { returned }] of Object.entries(operations)) {
    if (other !== client && returned.length > 0) before[other] = returned.length;
  }
  const { returned } = operations[client] ?? { returned: [] };
  return { ...operations, [client]: { returned, current: { before, write } } };
}

export function returned(
  operations: Operations,
  client: NodeId,
  read: string | undefined,
): Operations {
  const { returned, current } = operations[client]!;
  invariant(current !== undefined, "only invoked operations return");
  const all = [...returned, { ...current, read }];
  return { ...operations, [client]: { returned: all, current: undefined } };
}

/**
 * Converts the operations into calls with times. The time of an invocation is twice the number of operations that had
 * returned by then. An operation returns directly before the first invocation that comes after it, or after all
 * invocations.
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
