/**
 * Describes a failed consistency check in words. It prints the operations involved, so that nobody has to look up their
 * indices in the history.
 */

import type { Operation } from "./history.ts";
import type { Call } from "./model.ts";
import type { Culprit } from "./pinpoint.ts";

/** Maximum number of operations that are listed under one heading. */
const LISTED = 5;

/**
 * Explains why the search for a linearization could not place an operation.
 * @param describe - Formats the call with this index.
 */
export function explain<Op>(
  verdict: "illegal" | "unknown",
  calls: readonly Call<Op>[],
  { op, order }: Culprit,
  describe: (index: number) => string,
): string {
  const { call, ret = Infinity } = calls[op]!;
  const ordered = new Set([op, ...order]);
  const overlapping = [...calls.keys()].filter((i) => {
    const other = calls[i]!;
    return !ordered.has(i) && other.call <= ret && (other.ret ?? Infinity) >= call;
  });
  const problem =
    verdict === "illegal" ? "no order of the operations explains this result" : "the search gave up at this operation";
  return [
    `${problem}: ${describe(op)}`,
    ...listed(
      "the operations before it, in a valid order",
      order.filter((i) => i !== op),
      describe,
    ),
    ...listed("the operations that were still in progress", overlapping, describe),
  ].join("\n");
}

/** Returns a heading and the last few of the operations, or nothing if there are none. */
export function listed(
  heading: string,
  indices: readonly number[],
  describe: (index: number) => string,
): readonly string[] {
  if (indices.length === 0) return [];
  const part = indices.length > LISTED ? ` (the last ${LISTED} of ${indices.length})` : "";
  return [`  ${heading}${part}:`, ...indices.slice(-LISTED).map((i) => `    ${describe(i)}`)];
}

/** Formats an operation of a key-value history, as in `client "a": get "x" returned 1 (from 2 to 3)`. */
export function operationText(operation: Operation): string {
  const { client, call, ret, status } = operation;
  const who = client === undefined ? "" : `client ${JSON.stringify(client)}: `;
  const when =
    status === "info" || typeof ret !== "number" ? `from ${call}, outcome unknown` : `from ${call} to ${ret}`;
  return `${who}${operation.type} ${JSON.stringify(operation.key)}${valuesText(operation)} (${when})`;
}

function valuesText(operation: Operation): string {
  const { stringify } = JSON;
  switch (operation.type) {
    case "get":
      return operation.value === undefined ? "" : ` returned ${stringify(operation.value)}`;
    case "del":
      return "";
    case "cas": {
      const { from, to, result } = operation;
      return ` from ${stringify(from)} to ${stringify(to)}${result === undefined ? "" : ` returned ${result}`}`;
    }
    default:
      return ` ${stringify(operation.value)}`;
  }
}
