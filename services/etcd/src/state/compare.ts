/** The comparisons of transactions. */

import type { Work } from "@quorate/consensus";

import { type Compare, COMPARE_RESULT, COMPARE_TARGET, type KeyValue } from "../wire/kv.ts";
import type { View } from "./view.ts";

const NOTHING: Uint8Array = new Uint8Array(0);

/** Comparisons treat a missing key as if it were this key-value pair. */
const ABSENT: KeyValue = { key: "", createRevision: 0, modRevision: 0, version: 0, value: NOTHING, lease: "" };

/** Whether a comparison holds: for a range, whether it holds for every key in it. */
export function* holds(view: View, condition: Compare): Work<boolean> {
  const { keyspace } = view;
  const isOfValue = condition.target === COMPARE_TARGET.value;
  let isEmpty = true;
  for (const place of view.walk(condition)) {
    if (place === undefined || (isOfValue && keyspace.spendOnValue(place))) yield;
    if (place === undefined) continue;
    if (!holdsFor(condition, keyspace.keyValueAt(place, !isOfValue))) return false;
    isEmpty = false;
  }
  // A missing key has no value, so comparisons of its value fail.
  return !isEmpty || (!isOfValue && holdsFor(condition, ABSENT));
}

function holdsFor(condition: Compare, kv: KeyValue): boolean {
  const order = orderOf(condition, kv);
  switch (condition.result) {
    case COMPARE_RESULT.equal:
      return order === 0;
    case COMPARE_RESULT.greater:
      return order > 0;
    case COMPARE_RESULT.less:
      return order < 0;
    case COMPARE_RESULT.notEqual:
      return order !== 0;
    default:
      // As in etcd, an unknown operator, such as one from a later API version, counts as true.
      return true;
  }
}

/**
 * Compares the condition's target field of a pair with the operand, and returns a negative number, 0 or a positive
 * number. An operand of the wrong kind counts as 0 or empty.
 */
function orderOf(condition: Compare, kv: KeyValue): number {
  const { target, operand } = condition;
  switch (target) {
    case COMPARE_TARGET.version:
      return kv.version - (operand?.type === "version" ? operand.version : 0);
    case COMPARE_TARGET.create:
      return kv.createRevision - (operand?.type === "createRevision" ? operand.createRevision : 0);
    case COMPARE_TARGET.mod:
      return kv.modRevision - (operand?.type === "modRevision" ? operand.modRevision : 0);
    case COMPARE_TARGET.value:
      return Buffer.compare(kv.value, operand?.type === "value" ? operand.value : NOTHING);
    case COMPARE_TARGET.lease:
      return compareIds(kv.lease, operand?.type === "lease" ? operand.lease : "");
    default:
      return 0;
  }
}

/** Orders hexadecimal ids as signed 64-bit integers. */
function compareIds(a: string, b: string): number {
  const negative = isNegative(a);
  if (negative !== isNegative(b)) return negative ? -1 : 1;
  if (a.length !== b.length) return a.length - b.length;
  return a < b ? -1 : a > b ? 1 : 0;
}

function isNegative(id: string): boolean {
  return id.length === 16 && id >= "8";
}
