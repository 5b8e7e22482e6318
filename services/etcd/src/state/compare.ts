/** The comparisons of transactions. */

import { endOf } from "../wire/binary.ts";
import { type Compare, COMPARE_RESULT, COMPARE_TARGET, type KeyValue } from "../wire/kv.ts";
import { type Keyspace } from "./keyspace.ts";
import { isPut } from "./log.ts";
import { compareBytes } from "./range.ts";

const NOTHING: Uint8Array = new Uint8Array(0);

/** The value of a missing key in comparisons. */
const ABSENT: KeyValue = {
  key: "",
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: NOTHING,
  lease: "",
};

/** Whether a comparison holds now: for a range, whether it holds for every key in it. */
export function holds(keyspace: Keyspace, condition: Compare): boolean {
  const { key, rangeEnd } = condition;
  const absent = (): boolean =>
    // A missing key has no value, so comparisons of its value fail.
    condition.target !== COMPARE_TARGET.value && holdsFor(condition, ABSENT);
  if (rangeEnd === "") {
    const newest = keyspace.living(key);
    if (newest === undefined) return absent();
    return holdsFor(condition, keyspace.keyValueAt(newest));
  }
  let keys = 0;
  let all = true;
  keyspace.tree.scan(key, endOf(rangeEnd), (newest) => {
    if (!isPut(newest)) return true;
    keys++;
    all = holdsFor(condition, keyspace.keyValueAt(newest));
    return all;
  });
  return keys > 0 ? all : absent();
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
      // An unknown comparison of a later API version holds, as in etcd.
      return true;
  }
}

/** Compares the key with the operand: negative, 0 or positive. An operand for another target counts as 0 or empty. */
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
      return compareBytes(kv.value, operand?.type === "value" ? operand.value : NOTHING);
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
