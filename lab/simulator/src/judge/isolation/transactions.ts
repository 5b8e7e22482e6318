/**
 * Histories of transactions over lists: each transaction appends elements to lists and reads whole
 * lists. Elements of one list are unique, so that a read shows the order of the appends and their
 * transactions.
 */

import { HistoryError, type HistoryPosition } from "../errors.ts";
import { checkTiming, type Limits, LIMITS, readEach, type Status, type Timing } from "../history.ts";

export type Element = string | number | boolean;
export type ListKey = string | number;

/**
 * One operation of a transaction: an append to a list, or a read of a list. If a read's result is unknown, it is given
 * as `null`.
 */
export type MicroOperation = readonly ["append", ListKey, Element] | readonly ["r", ListKey, readonly Element[] | null];

export interface Transaction extends Omit<Timing, "key"> {
  readonly type: "txn";
  readonly value: readonly MicroOperation[];
}

/**
 * Reads transactions from a text of JSON lines, a JSON array, or parsed values.
 *
 * @throws HistoryError that names the line and the field.
 */
export function readTransactions(input: unknown, limits: Partial<Limits> = LIMITS): readonly Transaction[] {
  const appended = new Set<string>();
  return readEach(input, limits, (value, place) => {
    const transaction = checkTransaction(value, place);
    for (const [type, key, element] of transaction.value) {
      if (type !== "append") continue;
      const name = JSON.stringify([key, element]);
      if (appended.has(name)) {
        const expected = "appends of elements that are new to their lists";
        throw new HistoryError({ code: "badField", place, field: "value", expected, found: name });
      }
      appended.add(name);
    }
    return transaction;
  });
}

function checkTransaction(value: unknown, place: HistoryPosition): Transaction {
  const { fields, expect, answered } = checkTiming(value, place);
  expect("type", '"txn"', fields["type"] === "txn");
  const steps = fields["value"];
  const expected = `a list of ["append", key, element] and ["r", key, ${answered ? "list" : "list or null"}]`;
  const isStep = (step: unknown): boolean => isMicroOperation(step, answered);
  expect("value", expected, Array.isArray(steps) && steps.every(isStep));
  return value as Transaction; // All fields were checked.
}

function isMicroOperation(step: unknown, answered: boolean): step is MicroOperation {
  if (!Array.isArray(step) || step.length !== 3) return false;
  const [type, key, value] = step as readonly unknown[];
  if (typeof key !== "string" && typeof key !== "number") return false;
  if (type === "append") return isElement(value);
  if (type !== "r") return false;
  // A missing list is read as null, as in Elle, and treated as an empty one.
  return value === null || (Array.isArray(value) && value.every(isElement)) || !answered;
}

function isElement(value: unknown): value is Element {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean";
}

/** The outcome of a transaction. */
export function statusOf({ status, ret }: Transaction): Status {
  if (status === "fail") return status;
  return ret === undefined || ret === null ? "info" : (status ?? "ok");
}

/** Converts a list's key or an element into a string for use as a map key. `1` and `"1"` give different strings. */
export function nameOf(value: Element): string {
  return typeof value === "string" ? `"${value}` : String(value);
}
