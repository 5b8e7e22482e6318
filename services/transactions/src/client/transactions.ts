/**
 * The client of the transaction manager. It runs the work of a transaction on its own connections to the databases,
 * and drives the steps of its `Commit`. After a conflict or a lost connection it runs the work again.
 */

import { randomInt } from "node:crypto";

import { type ClientTls, closed, pause } from "@quorate/calls";
import type { Outcome, TxId } from "@quorate/commit";
import {
  Commit,
  type DecidedAnswer,
  type Ending,
  MAX_TIMEOUT_MS,
  parseTxId,
  type Registration,
  resolveOutcome,
  txIdOf,
} from "@quorate/commit/ledger";

import { Participants } from "../participants/participants.ts";
import { within } from "../time.ts";
import { TransactionAborted } from "./aborted.ts";
import { BadRequest, type ClusterView, LedgerClient, OtherCluster } from "./ledger-client.ts";
import type { ReadKeys } from "./keyspace-work.ts";
import { SharedRequests } from "./shared-requests.ts";
import { isTemporary } from "../participants/temporary.ts";
import { perform, systemTimers } from "../tasks.ts";
import { Transaction } from "./transaction.ts";

export interface TransactionsOptions {
  /** `host:port` of the nodes' HTTP ports. */
  readonly endpoints: readonly string[];
  /** Certificates, if the nodes use TLS. */
  readonly tls?: ClientTls;
  /** Connections to each database at the same time. Default 20. */
  readonly connections?: number;
  /**
   * Addresses of participants by name. Only operators get them from the cluster; other clients must set them here.
   * An address that leads to another participant than the registered one is refused before the first write.
   */
  readonly participants?: Readonly<Record<string, ParticipantAddress>>;
}

export interface ParticipantAddress {
  /** Such as `postgres://app@db1:5432/shop`. */
  readonly url: string;
  /** The variable or file with the password, if `url` has none: `env:NAME` or `file:PATH`. */
  readonly secret?: string;
}

export interface RunOptions {
  /** Timeout over all attempts, at most an hour. `run` ends at most 5 s after it. Default 10 s. */
  readonly timeoutMs?: number;
  /** Idempotency key: of all runs with the same key within a day, at most one commits. */
  readonly key?: string;
  /**
   * The database that decides, instead of the ledger. This saves the round trip to the cluster, but if the database
   * fails at that moment, the other participants keep their locks until it is back. Excludes `key` and key spaces.
   */
  readonly decidedBy?: string;
}

export type RunResult<T> =
  | {
      readonly outcome: "committed";
      readonly tx: TxId;
      /** The result of `work`; undefined if an earlier run with the same key has committed. */
      readonly value: T | undefined;
      /** Participants that have not confirmed the commit. Recovery commits there. */
      readonly pending: readonly string[];
    }
  /** The cluster does not answer. {@link Transactions.outcome} returns the outcome later. */
  | { readonly outcome: "unknown"; readonly tx: TxId };

const TIMEOUT_MS = 10_000;
/** The list of registered participants is requested again after this time. */
const VIEW_MS = 30_000;
/** Timeout of the query for an idempotency key after a failed attempt. */
const KEY_MS = 1000;
const LONGEST_PAUSE_MS = 500;

interface Known {
  readonly view: ClusterView;
  /** Time of the request, by `performance.now`. */
  readonly atMs: number;
}

export class Transactions {
  private readonly endpoints: readonly string[];
  private readonly ledger: LedgerClient;
  private readonly requests: SharedRequests;
  private readonly registered = new Map<string, Registration>();
  private readonly participants: Participants;
  private readonly addresses: ReadonlyMap<string, ParticipantAddress>;
  private known: Known | undefined;
  /** The cluster's own key spaces in the last view. */
  private keyspaces: readonly string[] = [];
  /** Calls that have not ended. */
  private readonly calls = new Set<Promise<unknown>>();
  private isClosed = false;

  /**
   * @example
   * const transactions = new Transactions({ endpoints: ["127.0.0.1:7000"] });
   */
  constructor({ endpoints, tls, connections = 20, participants = {} }: TransactionsOptions) {
    this.endpoints = endpoints;
    this.ledger = new LedgerClient(endpoints, tls, undefined, true);
    this.requests = new SharedRequests(this.ledger);
    this.addresses = new Map(Object.entries(participants));
    this.participants = new Participants(this.registered, connections);
  }

  /**
   * Runs `work` and commits all changes that it makes through `tx`, or none. After a conflict or a lost connection
   * `work` runs again, so it should have no other side effects.
   *
   * @throws the error of `work`, or {@link TransactionAborted}: nothing was committed then, at no participant.
   * @example
   * const result = await transactions.run(async (tx) => {
   *   await tx.postgres("shop").query("INSERT INTO orders VALUES ($1)", ["lamp"]);
   *   await tx.keyspace("etcd").put("last-order", "lamp");
   * });
   */
  run<T>(work: (tx: Transaction) => Promise<T>, options: RunOptions = {}): Promise<RunResult<T>> {
    return this.whileOpen(() => this.retry(work, options));
  }

  /**
   * Returns the outcome of a transaction for which it was `unknown`. Aborts it if it is undecided. Outcomes are
   * forgotten after a day. @throws Error if the cluster does not answer, or the transaction is of another cluster.
   * @example
   * if (result.outcome === "unknown") console.log(await transactions.outcome(result.tx));
   */
  outcome(tx: TxId, timeoutMs: number = TIMEOUT_MS): Promise<Outcome | "forgotten"> {
    const deadlineMs = performance.now() + timeoutMs;
    return this.whileOpen(async () => {
      const name = parseTxId(tx);
      if (name === undefined) throw new Error(`${tx} is not the name of a transaction`);
      if (name.decider === undefined) return (await this.ledger.abort(tx, deadlineMs)).outcome;
      // The age of the transaction is measured by the current time of the nodes.
      this.known = undefined;
      const { view } = await this.cluster(deadlineMs);
      // Its participant of the same name may be another database.
      if (view.ledger !== name.ledger) throw new OtherCluster(this.endpoints, name.ledger);
      const driver = { participants: this.participants, timers: systemTimers };
      return perform(resolveOutcome(driver, tx, view.timeMs, deadlineMs));
    });
  }

  /**
   * Refuses further calls, waits for the running ones, and closes the connections.
   * @example
   * await transactions.close();
   */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled(this.calls);
    this.ledger.close();
    await this.participants.close();
  }

  private async whileOpen<T>(start: () => Promise<T>): Promise<T> {
    if (this.isClosed) throw closed();
    const call = start();
    this.calls.add(call);
    try {
      return await call;
    } finally {
      this.calls.delete(call);
    }
  }

  private async retry<T>(
    work: (tx: Transaction) => Promise<T>,
    { timeoutMs = TIMEOUT_MS, key = "", decidedBy }: RunOptions,
  ): Promise<RunResult<T>> {
    if (key !== "" && decidedBy !== undefined) {
      throw new Error("key cannot be combined with decidedBy: only the ledger stores keys");
    }
    if (!(timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS)) {
      throw new RangeError(`timeoutMs is ${timeoutMs}, but must be between 1 and an hour`);
    }
    const deadlineMs = performance.now() + timeoutMs;
    const earlier = await this.committedWith(key, deadlineMs);
    if (earlier !== undefined) return earlier;
    for (let pauseMs = 10; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
      let tx: Transaction | undefined;
      try {
        tx = await this.begin(deadlineMs, decidedBy);
        return await this.attempt(tx, work, key, decidedBy, deadlineMs);
      } catch (error) {
        // The changes of another run with the key may have caused the error.
        const endMs = Math.min(deadlineMs, performance.now() + KEY_MS);
        const other = await this.committedWith(key, endMs).catch(() => undefined);
        if (other !== undefined) return other;
        const mayRetry =
          (error instanceof TransactionAborted ? error.isTemporary : isTemporary(error)) ||
          (tx !== undefined && (await this.wasOutdated(tx, deadlineMs)));
        const waitMs = pauseMs * (0.5 + Math.random());
        if (!mayRetry || performance.now() + waitMs >= deadlineMs) throw error;
        await pause(waitMs);
      }
    }
  }

  /** Whether a failed attempt has used a participant that was registered after the client had requested the list. */
  private async wasOutdated(tx: Transaction, deadlineMs: number): Promise<boolean> {
    if (!tx.hasUnknownName(this.keyspaces)) return false;
    const view = await this.ledger.describeLatest(deadlineMs).catch(() => undefined);
    if (view !== undefined) this.adopt(view);
    return tx.isOutdated;
  }

  /** The result of a run if another one has committed with its key. */
  private async committedWith(
    key: string,
    deadlineMs: number,
  ): Promise<RunResult<never> | undefined> {
    const tx = key === "" ? undefined : await this.ledger.committedWith(key, deadlineMs);
    return tx === undefined
      ? undefined
      : { outcome: "committed", tx, value: undefined, pending: [] };
  }

  private async attempt<T>(
    tx: Transaction,
    work: (tx: Transaction) => Promise<T>,
    key: string,
    decidedBy: string | undefined,
    deadlineMs: number,
  ): Promise<RunResult<T>> {
    const newCommit = (): Commit => {
      const { id, branches, hasKeys } = tx;
      return new Commit(
        { id, key, decidedBy, deadlineMs, branches, hasKeys },
        {
          timers: systemTimers,
          participants: this.participants,
          commit: () => this.requestCommit(tx, key, deadlineMs),
          abort: (endMs) => this.ledger.abort(id, endMs),
        },
      );
    };
    let commit: Commit | undefined;
    let value: T;
    try {
      value = await within(deadlineMs, work(tx));
      tx.endWork();
      commit = newCommit();
      const preparing = commit.prepare();
      await this.requests.prepare(() => perform(preparing));
    } catch (error) {
      tx.close();
      await perform((commit ?? newCommit()).abort());
      throw error;
    }
    const ending = await perform(commit.decide());
    // The reason may be an outdated list of participants.
    if (ending.type === "aborted" && ending.reason !== "lost") this.known = undefined;
    return resultOf(ending, value);
  }

  private async begin(deadlineMs: number, decider: string | undefined): Promise<Transaction> {
    const { view, atMs } = await this.cluster(deadlineMs);
    const leftMs = Math.ceil(Math.max(1, deadlineMs - performance.now()));
    // By the clock of the nodes.
    const nowMs = Math.round(view.timeMs + performance.now() - atMs);
    const random = randomInt(36 ** 9).toString(36);
    const id = txIdOf({ ledger: view.ledger, deadlineMs: nowMs + leftMs }, random);
    const limits = { lockMs: Math.ceil(leftMs / 2), idleMs: leftMs };
    const { participants } = this;
    const readKeys: ReadKeys = async (name, range) => {
      const remote = participants.isKeyspace(name) ? await participants.get(name) : undefined;
      if (remote?.type === "keyspace") return remote.read(range, deadlineMs);
      return this.ledger.read(name, range, deadlineMs);
    };
    return new Transaction({ id, participants, limits, readKeys, decider });
  }

  /** The ledger's name and the registered participants, cached for {@link VIEW_MS}. */
  private async cluster(deadlineMs: number): Promise<Known> {
    const { known } = this;
    if (known !== undefined && performance.now() - known.atMs < VIEW_MS) return known;
    return this.adopt(await this.ledger.describe(deadlineMs));
  }

  private adopt(view: ClusterView): Known {
    this.keyspaces = view.keyspaces;
    const names = new Set(view.participants.map(({ name }) => name));
    for (const name of this.registered.keys()) if (!names.has(name)) this.registered.delete(name);
    for (const participant of view.participants) {
      const { name } = participant;
      const own = this.addresses.get(name);
      const each = {
        ...participant,
        ...(own && { url: own.url, secret: own.secret ?? "" }),
      };
      // If the registration is unchanged, the connections stay open.
      const before = this.registered.get(name);
      if (JSON.stringify(before) !== JSON.stringify(each)) this.registered.set(name, each);
    }
    this.known = { view, atMs: performance.now() };
    return this.known;
  }

  private async requestCommit(
    tx: Transaction,
    key: string,
    deadlineMs: number,
  ): Promise<DecidedAnswer> {
    const request = { tx: tx.id, key, participants: tx.names, keyspaces: tx.keyWork() };
    const { lostAnswers } = this.ledger;
    try {
      return await this.requests.commit(request, deadlineMs);
    } catch (error) {
      if (!(error instanceof OtherCluster) || this.ledger.lostAnswers !== lostAnswers) throw error;
      // The ledger of the transaction has not received the request, so it cannot commit.
      return { outcome: "aborted", reason: "foreign", by: "" };
    }
  }
}

/** @throws TransactionAborted */
function resultOf<T>(ending: Ending, value: T): RunResult<T> {
  const { type, tx } = ending;
  if (type === "committed") return { outcome: type, tx, value, pending: ending.pending };
  if (type === "repeated") return { outcome: "committed", tx, value: undefined, pending: [] };
  if (type === "unknown") return { outcome: type, tx };
  const { reason, by, cause } = ending;
  throw new TransactionAborted(tx, cause instanceof BadRequest ? cause.message : reason, by);
}
