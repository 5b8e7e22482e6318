/** Sends reads, writes and transactions without waiting for earlier ones, and compares each response with the model. */

import type { NodeId, Random } from "@quorate/kernel";

import { FAILURES } from "../state/errors.ts";
import { type EtcdMethod, METHODS } from "../wire/methods.ts";
import type { Channel } from "./channel.ts";
import type { EtcdRun } from "./frames.ts";
import type { History } from "./history.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import { type Answer, execute, type Operation, pairsText, select, type Transaction } from "./model.ts";
import { foundIn, type KvResponse, rangeOf, txnOf } from "./requests.ts";

/** The objects that one simulated client's KV, watch and lock parts share. */
export interface ClientParts {
  readonly run: EtcdRun;
  readonly channel: Channel;
  readonly history: History;
  readonly leases: LeaseChecker;
  /** The latest revision that each node has returned to any client. */
  readonly shown: Map<NodeId, number>;
}

const KEYS = 4;

/** Picks a random key, or the prefix that matches all keys. */
function anyKeys(random: Random): string {
  return random.chance(1, 4) ? "k/" : `k/${random.below(KEYS)}`;
}

export class KvClient {
  private readonly parts: ClientParts;
  /**
   * The last request whose outcome is unknown. Retrying it counts as a second request, because both may be executed.
   */
  private unanswered: Transaction | undefined;

  constructor(parts: ClientParts) {
    this.parts = parts;
  }

  /**
   * Sends one random operation.
   * @param lease - The lease to attach to puts, or "" for none.
   */
  operate(value: string, lease: string, random: Random): void {
    const { run, history } = this.parts;
    if (this.unanswered !== undefined) {
      run.mark("retried");
      this.send(this.unanswered);
      this.unanswered = undefined;
    }
    const at = random.below(KEYS);
    const put = { type: "put", key: `k/${at}`, value, lease } as const;
    const get = { type: "get", key: anyKeys(random) } as const;
    const alone = (each: Operation): void => this.send({ success: [each], failure: [] });
    const draw = random.below(20);
    if (draw < 6) return alone(put);
    if (draw < 10) return alone(get);
    if (draw < 12) return alone({ ...get, type: "delete" });
    const recent = Math.max(1, history.revision - random.below(4));
    if (draw < 14) return this.readAt(get.key, draw === 12 ? 0 : recent);
    if (draw < 15) return this.compact(recent);
    const equals = select(history.stateAt(recent), put.key)[0]?.modRevision ?? 0;
    const guard = { key: put.key, field: "modRevision", equals } as const;
    const other = { ...put, type: draw < 18 ? "put" : "delete", key: `k/${(at + 1) % KEYS}` } as const;
    this.send({ guard, success: draw === 15 ? [get] : [put, get, other], failure: [get] });
  }

  /** Sends a transaction. A single operation without a guard is sent as a plain Put, Range or DeleteRange. */
  send(transaction: Transaction): void {
    const txn = txnOf(transaction);
    const only = transaction.guard === undefined ? txn.success[0]!.request : undefined;
    if (only?.type === "requestPut") this.call(METHODS.put, only.value, transaction);
    else if (only?.type === "requestRange") this.call(METHODS.range, only.value, transaction);
    else if (only?.type === "requestDeleteRange") this.call(METHODS.deleteRange, only.value, transaction);
    else this.call(METHODS.txn, txn, transaction);
  }

  private call<Request, Response extends KvResponse>(
    method: EtcdMethod<Request, Response>,
    request: Request,
    transaction: Transaction,
  ): void {
    const { run, channel, history, leases } = this.parts;
    const least = history.revision;
    history.onRequest(method.request.toBytes(request), transaction);
    const onError = (refusal: string | undefined): void => {
      const put = transaction.success.find((each) => each.type === "put");
      if (refusal === undefined) this.unanswered = transaction;
      else if (put && refusal === FAILURES.leaseNotFound.message) leases.onNotFound(put.lease);
      else if (!isExcusedByDamage(refusal, run.settings))
        run.violated("linearizability", `a valid request is refused: ${refusal}`);
    };
    channel.call(method, request, (response) => this.check(transaction, response, least), onError);
  }

  /**
   * Compares a response with the model.
   * @param least - The latest revision when the call began.
   */
  private check(transaction: Transaction, response: KvResponse, least: number): void {
    const { run, channel, history } = this.parts;
    const { revision } = response.header!;
    this.onShown(revision);
    const succeeded = !("succeeded" in response) || response.succeeded;
    const found = foundIn(response);
    const hasWritten = (succeeded ? transaction.success : transaction.failure).some(({ type }, i) => {
      return type === "put" || (type === "delete" && found[i]?.length !== 0);
    });
    const before = hasWritten ? revision - 1 : revision;
    const model = execute(history.stateAt(before), transaction, revision);
    const actual = answerText({ succeeded, found }) + pairsText(history.changesOf("k/", before + 1, revision));
    const expected = answerText(model) + pairsText(model.changes);
    const fail = (text: string): void => run.violated("linearizability", `${channel.node} answers ${text}`);
    if (before < least) fail(`from revision ${before} a call that began at ${least}`);
    if (actual !== expected) fail(`${actual} at revision ${revision} instead of ${expected}`);
    if (!succeeded) run.mark(transaction.guard?.field === "createRevision" ? "fenced" : "conflict");
    run.served();
  }

  /** Reads at an earlier revision. With revision 0, it makes a serializable read of whatever state the node has. */
  private readAt(key: string, revision: number): void {
    const { run, channel, history, shown } = this.parts;
    const fail = (text: string): void => run.violated("snapshot-reads", `${key} at ${revision}: ${text}`);
    // Compare only with responses that arrived before this call began, because responses on different connections may
    // overtake each other.
    const shownBefore = new Map(shown);
    channel.call(
      METHODS.range,
      { ...rangeOf(key), revision, serializable: revision === 0 },
      (response) => {
        const actual = pairsText(foundIn(response)[0]!);
        const expected = pairsText(select(history.stateAt(revision || response.header!.revision), key));
        if (actual !== expected) fail(`${actual} instead of ${expected}`);
        const [now, before = 0] = [response.header!.revision, shownBefore.get(channel.node)];
        if (now < before) {
          run.violated("monotonic-reads", `${channel.node} returns revision ${now} after ${before}`);
        }
        this.onShown(now);
      },
      (refusal) => {
        const isGone = refusal === FAILURES.compacted.message && revision < history.compacted;
        if (refusal === undefined || isGone || isExcusedByDamage(refusal, run.settings)) return;
        fail(refusal);
      },
    );
  }

  private onShown(revision: number): void {
    const { channel, shown } = this.parts;
    shown.set(channel.node, Math.max(revision, shown.get(channel.node) ?? 0));
  }

  private compact(revision: number): void {
    const { channel, history } = this.parts;
    history.compacted = Math.max(history.compacted, revision);
    channel.call(METHODS.compact, { revision });
  }
}

function answerText({ succeeded, found }: Answer): string {
  return `${succeeded ? "success" : "failure"} ${found.map(pairsText).join(" ")}, changing `;
}

/**
 * Whether a member refused a request because a value is damaged and no reachable member has a good copy, as during a
 * partition. That is correct only in a simulation that damages values. There, the `shared-copies` checker verifies that
 * no member withheld a good copy when it was asked.
 */
function isExcusedByDamage(refusal: string, settings: EtcdRun["settings"]): boolean {
  return settings["damagePermille"] !== 0 && refusal.includes("no member that is reachable has a good copy");
}
