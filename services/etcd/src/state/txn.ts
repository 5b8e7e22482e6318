/**
 * Transactions. First the branch of each transaction, nested ones included, is chosen by the state
 * before the first operation. Then all possible errors are checked. Only then is anything written.
 *
 * The checks have the same result on all members. (In etcd up to 3.6, a transaction with a put and
 * a later read of a future revision fails only on the member that responds; the others apply the
 * put.)
 */

import type { Work } from "@quorate/consensus";
import { unreachable } from "@quorate/kernel";
import { type Binary, NO_END } from "../wire/binary.ts";
import { type RequestOp, type TxnRequest } from "../wire/kv.ts";
import { holds } from "./compare.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { deleteRange, put, refusePut } from "./operations.ts";
import { checkRevision, range } from "./range.ts";
import { type OpResult, type TxnResult } from "./results.ts";
import { CopyBudget } from "./selection.ts";
import { View } from "./view.ts";

/** The state that each operation of a transaction passes on to the next. */
interface Progress {
  view: View;
  readonly budget: CopyBudget;
}

/** The branches that a transaction takes. */
interface Path {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  /** The chosen branches of the transactions among `ops`, in order. */
  readonly nested: readonly Path[];
}

/**
 * Tracks a transaction's open-ended deletions: every key from this one on has been deleted so far.
 *
 * etcd rejects a transaction that both puts and deletes a key, but that check ignores open-ended ranges, and so does
 * ours. A later put could therefore ask to keep a value that no longer exists. We reject that put. (etcd 3.4 panics
 * instead, on every member and again at every restart.)
 */
interface Emptied {
  from: Binary | undefined;
}

/**
 * Executes a transaction that has passed {@link checkTxn}. The caller must commit the revision.
 * @param before - The state before the transaction. A read-only transaction sees only this view, so other commands may
 *   be applied between its steps.
 */
export function* transact(before: View, request: TxnRequest): Work<TxnResult | Failure> {
  const path = yield* pathOf(before, request);
  const refused = refusePuts(before.keyspace, path, { from: undefined }) ?? refuseRanges(before, path);
  if (refused !== undefined) return refused;
  const progress = { view: before, budget: new CopyBudget() };
  const responses = yield* run(progress, path);
  const { succeeded } = path;
  return { type: "txn", revision: progress.view.revision, succeeded, responses };
}

function* pathOf(view: View, request: TxnRequest): Work<Path> {
  let succeeded = true;
  for (const condition of request.compare) succeeded &&= yield* holds(view, condition);
  const ops = succeeded ? request.success : request.failure;
  const nested: Path[] = [];
  for (const op of ops) if (op.type === "txn") nested.push(yield* pathOf(view, op.txn));
  return { succeeded, ops, nested };
}

/**
 * Checks the puts of the chosen branches in order.
 * @param emptied - Keys from here on are deleted by an earlier operation.
 */
function refusePuts(keyspace: Keyspace, path: Path, emptied: Emptied): Failure | undefined {
  let next = 0;
  for (const op of path.ops) {
    let refused: Failure | undefined;
    if (op.type === "put") {
      refused = refusePut(keyspace, op.put);
      const keeps = op.put.ignoreValue || op.put.ignoreLease;
      if (keeps && emptied.from !== undefined && op.put.key >= emptied.from) {
        refused ??= FAILURES.keyNotFound;
      }
    } else if (op.type === "txn") {
      refused = refusePuts(keyspace, path.nested[next++]!, emptied);
    } else if (op.type === "deleteRange" && op.deleteRange.rangeEnd === NO_END) {
      const { key } = op.deleteRange;
      if (emptied.from === undefined || key < emptied.from) emptied.from = key;
    }
    if (refused !== undefined) return refused;
  }
  return undefined;
}

function refuseRanges(view: View, path: Path): Failure | undefined {
  let next = 0;
  for (const op of path.ops) {
    let refused: Failure | undefined;
    if (op.type === "range") refused = refuseRange(view, op.range.revision);
    else if (op.type === "txn") refused = refuseRanges(view, path.nested[next++]!);
    if (refused !== undefined) return refused;
  }
  return undefined;
}

/**
 * Returns the error for a range read inside a transaction, if any. A standalone read treats a negative revision as the
 * current one. Inside a transaction, such a revision may instead be rejected as compacted.
 */
function refuseRange(view: View, revision: number): Failure | undefined {
  if (revision < 0 && revision < view.keyspace.compactRevision) return FAILURES.compacted;
  return checkRevision(view, revision);
}

function* run(progress: Progress, path: Path): Work<OpResult[]> {
  const { budget } = progress;
  const { keyspace } = progress.view;
  const responses: OpResult[] = [];
  let next = 0;
  for (const op of path.ops) {
    switch (op.type) {
      case "range":
        responses.push(yield* range(progress.view, op.range, budget));
        break;
      case "put":
        responses.push(put(keyspace, op.put));
        progress.view = View.now(keyspace);
        break;
      case "deleteRange":
        responses.push(yield* deleteRange(keyspace, op.deleteRange, budget));
        progress.view = View.now(keyspace);
        break;
      case "txn": {
        const nested = path.nested[next++]!;
        const { succeeded } = nested;
        responses.push({ type: "txn", revision: 0, succeeded, responses: yield* run(progress, nested) });
        break;
      }
      case "none":
        break;
      default:
        unreachable(op);
    }
  }
  return responses;
}
