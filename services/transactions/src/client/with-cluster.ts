/**
 * Runs transactions with a cluster as the replicated coordinator. The cluster keeps the list of participants, stores
 * the decisions and runs recovery.
 */

import { type ClientTls, QuorateError } from "@quorate/calls";
import type { Outcome, TxId } from "@quorate/commit";
import { type DecidedAnswer, parseTxId, type Registration } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";

import type { Candidate } from "../participants/open.ts";
import { CannotPrepare, ParticipantError } from "../participants/participant.ts";
import { Participants } from "../participants/participants.ts";
import { within } from "../time.ts";
import { explained, TransactionAborted } from "./aborted.ts";
import { askDecider, type Begun, type Coordination, type Plan } from "./coordination.ts";
import { type ClusterView, LedgerClient, OtherCluster } from "./ledger-client.ts";
import { SharedRequests } from "./shared-requests.ts";
import { newTxId, type Transaction } from "./transaction.ts";

/** The list of registered participants is requested again after this time. */
const VIEW_MS = 30_000;
/** How long a transaction waits for the cluster's list of participants before it tries to run without the cluster. */
const PATIENCE_MS = 1000;

interface Known {
  readonly view: ClusterView;
  /** When the client fetched this description of the cluster, by `performance.now`. */
  readonly atMs: number;
}

export class WithCluster implements Coordination {
  readonly participants: Participants;
  private readonly endpoints: readonly string[];
  private readonly ledger: LedgerClient;
  private readonly requests: SharedRequests;
  private readonly registered = new Map<string, Registration>();
  /** The addresses that the application has given. */
  private readonly own: ReadonlyMap<string, Candidate>;
  /** Returns the coordination for attempts that do without the cluster. That one knows only the application's own participants. */
  private readonly local: () => Coordination;
  private known: Known | undefined;
  /** The running request of {@link standIn}, which concurrent runs share. */
  private probe: Promise<unknown> | undefined;
  /** Whether the last `probe` has failed. While this is true, transactions do not wait for the next probe's answer. */
  private isSilent = false;
  /** The names of the cluster's own key spaces, as the cluster last reported them. */
  private keyspaces: readonly string[] = [];

  constructor(
    endpoints: readonly string[],
    tls: ClientTls | undefined,
    own: readonly Candidate[],
    connections: number,
    local: () => Coordination,
  ) {
    this.local = local;
    this.endpoints = endpoints;
    this.ledger = new LedgerClient(endpoints, tls, undefined, true);
    this.requests = new SharedRequests(this.ledger);
    this.own = new Map(own.map((each) => [each.name, each]));
    this.participants = new Participants(this.registered, connections);
  }

  async standIn({ key, decidedBy, deadlineMs }: Plan): Promise<Coordination | undefined> {
    const hasDatabase = () => [...this.own.values()].some(({ type }) => type === "postgres" || type === "mariadb");
    const isKnown = () => this.fresh !== undefined;
    if (isKnown() || key !== "" || !hasDatabase()) return undefined;
    if (decidedBy !== undefined && !this.own.has(decidedBy)) return undefined;
    this.probe ??= this.cluster(performance.now() + PATIENCE_MS)
      .catch(() => (this.isSilent = true))
      .finally(() => (this.probe = undefined));
    // Leave half of the run's time for its work.
    const endMs = (performance.now() + deadlineMs) / 2;
    if (!this.isSilent) await within(endMs, this.probe).catch(() => {});
    return isKnown() ? undefined : this.local();
  }

  async committedWith({ key, deadlineMs, stop: { signal } }: Plan): Promise<TxId | undefined> {
    await this.cluster(deadlineMs, signal);
    return this.ledger.committedWith(key, deadlineMs, signal);
  }

  async begin({ deadlineMs, decidedBy, stop: { signal } }: Plan): Promise<Begun> {
    const { view, atMs } = await this.cluster(deadlineMs, signal);
    // A transaction's name contains its deadline. Convert that deadline from our clock to the nodes' clock.
    const id = newTxId(view.ledger, view.timeMs + deadlineMs - atMs);
    const { participants } = this;
    return {
      name: () => ({ id, decider: decidedBy }),
      readKeys: async (name, range, ofRead) => {
        const either = ofRead === undefined ? signal : AbortSignal.any([signal, ofRead]);
        const remote = participants.isKeyspace(name) ? await participants.get(name) : undefined;
        if (remote?.type === "keyspace") return remote.read(range, deadlineMs, either);
        return this.ledger.read(name, range, deadlineMs, { signal: either });
      },
    };
  }

  prepare(step: () => Promise<void>): Promise<void> {
    return this.requests.prepare(step);
  }

  ledgerFor(tx: Transaction, plan: Plan): ReturnType<Coordination["ledgerFor"]> {
    return { commit: () => this.requestCommit(tx, plan), abort: (endMs) => this.ledger.abort(tx.id, endMs) };
  }

  /**
   * Fetches the current list of participants. If the attempt used a participant that only the application knows,
   * registers it with the cluster.
   */
  async refresh(tx: Transaction, error: unknown, _: unknown, { deadlineMs, stop: { signal } }: Plan): Promise<boolean> {
    if (error instanceof TransactionAborted && error.reason !== "lost") this.known = undefined;
    if (!tx.hasUnknownName(this.keyspaces)) return false;
    const update = async (): Promise<void> => {
      const view = await this.ledger.describeLatest(deadlineMs, signal).catch(() => undefined);
      if (view !== undefined) this.adopt(view);
    };
    await update();
    const missed = tx.missing.flatMap((name) => (this.registered.has(name) ? [] : (this.own.get(name) ?? [])));
    for (const candidate of missed) await this.register(candidate, deadlineMs, signal);
    if (missed.length > 0) await update();
    return tx.isOutdated;
  }

  betterDecider(tx: Transaction, error: unknown, { key }: Plan): string | undefined {
    return error instanceof CannotPrepare && key === "" && !tx.hasKeys ? error.participant : undefined;
  }

  async ready(signal: AbortSignal): Promise<void> {
    await this.cluster(Infinity, signal);
  }

  async outcome(tx: TxId, signal: AbortSignal): Promise<Outcome | "forgotten"> {
    const { ledger, decider } = parseTxId(tx)!;
    if (decider === undefined) return (await this.ledger.abort(tx, Infinity, signal)).outcome;
    // Drop the cached description of the cluster, because we need the nodes' current time to compute the transaction's
    // age.
    this.known = undefined;
    const { view } = await this.cluster(Infinity, signal);
    // Refuse another cluster's transaction, because a participant of the same name may be a different database there.
    if (view.ledger !== ledger) throw new OtherCluster(this.endpoints, ledger);
    return askDecider(this.participants, tx, view.timeMs, signal);
  }

  async close(): Promise<void> {
    this.ledger.destroy();
    await this.participants.close();
  }

  /** The cached description of the cluster, unless it is older than {@link VIEW_MS}. */
  private get fresh(): Known | undefined {
    const { known } = this;
    return known !== undefined && performance.now() - known.atMs < VIEW_MS ? known : undefined;
  }

  /** The ledger's name and the registered participants. */
  private async cluster(deadlineMs: number, signal?: AbortSignal): Promise<Known> {
    const { fresh } = this;
    if (fresh !== undefined) return fresh;
    try {
      return this.adopt(await this.ledger.describe(deadlineMs, signal));
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code !== "unavailable") throw error;
      const remedy = "start a node with the service transactions, or leave out endpoints";
      const reason = `no node answers at ${this.endpoints.join(", ")}: ${remedy} (${error.message})`;
      throw new QuorateError("unavailable", reason, "never", { cause: error });
    }
  }

  private adopt(view: ClusterView): Known {
    this.isSilent = false;
    this.keyspaces = view.keyspaces;
    const names = new Set(view.participants.map(({ name }) => name));
    for (const name of this.registered.keys()) if (!names.has(name)) this.registered.delete(name);
    for (const participant of view.participants) {
      const { name } = participant;
      const own = this.own.get(name);
      const each = { ...participant, ...(own && { url: own.url, secret: own.secret, newPassword: own.newPassword }) };
      // If the registration is unchanged, the connections stay open.
      const before = this.registered.get(name);
      if (JSON.stringify(before) !== JSON.stringify(each)) this.registered.set(name, each);
    }
    this.known = { view, atMs: performance.now() };
    return this.known;
  }

  /**
   * Registers a participant, as `quorate tx add` does. The password is removed from the URL, because the cluster stores
   * no passwords.
   * @throws ParticipantError
   */
  private async register(candidate: Candidate, deadlineMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { name, type, secret } = candidate;
    const url = candidate.url.replace(/^(\w+:\/\/[^:/@]*):[^/]*@/, "$1@");
    try {
      await this.ledger.register({ name, type, url, secret }, deadlineMs, signal);
    } catch (error) {
      const remedy = `quorate tx add ${name} ${url.split("?")[0]} --password-file FILE`;
      const reason = `it is not registered, and this client could not register it: run ${remedy} (${messageOf(error)})`;
      throw explained(new ParticipantError(name, reason), name, []);
    }
  }

  private async requestCommit(tx: Transaction, { key, deadlineMs }: Plan): Promise<DecidedAnswer> {
    const request = { tx: tx.id, key, participants: tx.names, keyspaces: tx.keyWork() };
    const { lostAnswers } = this.ledger;
    try {
      return await this.requests.commit(request, deadlineMs);
    } catch (error) {
      if (!(error instanceof OtherCluster) || this.ledger.lostAnswers !== lostAnswers) throw error;
      // We reached only nodes of other clusters, and no request went unanswered. So the transaction's own cluster never
      // got the commit request, and it is safe to report an abort.
      return { outcome: "aborted", reason: "foreign", by: "" };
    }
  }
}
