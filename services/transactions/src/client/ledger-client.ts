/**
 * The HTTP client for a cluster's transaction managers. Any node can answer any request. Each request names a ledger
 * (the cluster's record of decisions), so that a node of another cluster rejects it.
 */

import { type ClientTls, closed, Failover, NodeFailure, QuorateError } from "@quorate/calls";
import { JsonClient } from "@quorate/calls/node";
import type { Outcome, TxId } from "@quorate/commit";
import { type DecidedAnswer, parseTxId, PARTICIPANT_TYPES, type Registration } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";
import { operatorHeaders } from "@quorate/http";
import * as v from "valibot";

import type { KeyRange } from "../participants/keyspace.ts";
import { LEDGER_HEADER, WRONG_LEDGER } from "../ledger-header.ts";
import { codeOf } from "../participants/participant.ts";
import { SilentNodes } from "./silent-nodes.ts";

export interface ClusterView {
  readonly ledger: string;
  /** Whether the node that answered is the leader of the replicated group that stores the commit decisions. */
  readonly isLeader: boolean;
  /** The current time on the node that answered, in milliseconds. */
  readonly timeMs: number;
  readonly participants: readonly Registration[];
  /** The key spaces of the cluster itself. */
  readonly keyspaces: readonly string[];
}

/** Work of a transaction in a key space, as JSON. */
export interface KeyWorkRequest {
  readonly reads: readonly (KeyRange & { readonly revision: number })[];
  /** The buffered writes. Each `value` is in Base64. */
  readonly writes: readonly { readonly key: string; readonly value?: string; readonly lease?: string }[];
}

export interface CommitRequest {
  readonly tx: TxId;
  readonly key: string;
  readonly participants: readonly string[];
  readonly keyspaces: Readonly<Record<string, KeyWorkRequest>>;
}

interface AskOptions {
  /** The only ledger that can answer, if the request is about a transaction. */
  readonly ledger?: string;
  /** Receives the first error of each endpoint that fails. */
  readonly failures?: Map<string, unknown>;
  /** Stops the retries. */
  readonly signal?: AbortSignal | undefined;
}

const clusterSchema = v.object({
  ledger: v.string(),
  isLeader: v.boolean(),
  timeMs: v.number(),
  participants: v.array(
    v.object({
      name: v.string(),
      type: v.picklist(PARTICIPANT_TYPES),
      identity: v.string(),
      // Nodes send the URL and the secret only to operators.
      url: v.optional(v.string(), ""),
      secret: v.optional(v.string(), ""),
    }),
  ),
  keyspaces: v.optional(v.array(v.string()), []),
});

const outcomeSchema = v.object({
  outcome: v.picklist(["committed", "aborted", "unknown", "forgotten"]),
  reason: v.optional(v.string(), ""),
  by: v.optional(v.string(), ""),
});

/**
 * Rejects the outcome `unknown`. A node that does not know the outcome may be partitioned from the others, so its
 * response is treated as lost.
 */
const decidedSchema = v.object({
  ...outcomeSchema.entries,
  outcome: v.picklist(["committed", "aborted", "forgotten"], "the ledger does not answer"),
});

/** The result of a read: the key space's revision, and the keys with their values in Base64. */
export interface KeyAnswer {
  readonly revision: number;
  readonly kvs: readonly { readonly key: string; readonly value: string }[];
}

const voteSchema = v.object({ vote: v.string() });
const branchesSchema = v.object({ txs: v.array(v.string()) });
const committedSchema = v.object({ tx: v.nullable(v.string()) });
const valuesSchema = v.union([
  v.object({ revision: v.number(), kvs: v.array(v.object({ key: v.string(), value: v.string() })) }),
  v.object({ refused: v.string() }),
]);

/** The retried requests that change state. All other retried requests are reads. */
const CHANGES = /\/(commit|abort|settle|register)$/;
const REGISTER = "/transactions/register";
const POLL_MS = 100;
/** After this time without an answer, the client tries another node. */
const NODE_MS = 8000;
/**
 * Timeout for a request that commits several transactions together. After a timeout, each transaction is sent again in
 * its own request.
 */
const SHARED_MS = 2000;

export class LedgerClient {
  /** Number of requests that got no answer although a node may have executed them. */
  lostAnswers = 0;
  private readonly endpoints: readonly string[];
  private readonly http: JsonClient;
  /** Chooses the node for each request: the leader if it is known, otherwise the node that answered last. */
  private readonly failover: Failover;
  /**
   * The id of the ledger (the record of commit decisions) that identifies our cluster, from the last {@link
   * ClusterView}. The client adopts another id only if no endpoint belongs to this cluster any more.
   */
  private ledger: string | undefined;
  private readonly onlyLedger: string | undefined;
  private readonly isOwn: boolean;
  private readonly silent = new SilentNodes((endpoint) => {
    return this.http.send(endpoint, "/transactions", undefined, NODE_MS);
  });

  /**
   * @param endpoints - `host:port` of nodes' HTTP ports.
   * @param onlyLedger - If set, the client never switches to a cluster with another ledger.
   * @param isOwn - Whether to send the operator token. It must not be sent to the cluster of a remote key space.
   */
  constructor(endpoints: readonly string[], tls: ClientTls | undefined, onlyLedger?: string, isOwn: boolean = false) {
    this.isOwn = isOwn;
    this.onlyLedger = onlyLedger;
    this.endpoints = endpoints;
    const next = (index: number): number => this.silent.next(endpoints, index);
    this.failover = new Failover(endpoints, { mostPauseMs: POLL_MS, next });
    this.http = new JsonClient(tls);
  }

  async describe(deadlineMs: number, signal?: AbortSignal): Promise<ClusterView> {
    const view = await this.ask("/transactions", undefined, clusterSchema, deadlineMs, { signal });
    this.ledger = view.ledger;
    if (!view.isLeader) void Promise.all(this.endpoints.map((_, index) => this.preferLeader(index)));
    return view;
  }

  /**
   * Describes the cluster, including every participant that was registered before this call. Unlike {@link describe},
   * it needs a quorum.
   */
  describeLatest(deadlineMs: number, signal?: AbortSignal): Promise<ClusterView> {
    return this.ask("/transactions/latest", undefined, clusterSchema, deadlineMs, { signal });
  }

  /**
   * Sends further requests to this node if it is the leader, because the leader can decide without asking another node.
   */
  private async preferLeader(index: number): Promise<void> {
    try {
      const endpoint = this.endpoints[index]!;
      const deadlineMs = performance.now() + NODE_MS;
      const answer = await this.exchange(endpoint, "/transactions", undefined, deadlineMs);
      if (v.parse(clusterSchema, answer).isLeader) this.failover.prefer(index);
    } catch {
      // Ignore the failure. Finding the leader is only an optimization, since every node can answer requests.
    }
  }

  /**
   * Asks the cluster to commit a transaction.
   * @throws BadRequest, OtherCluster, or Error if no answer arrives in time, in which case the outcome is unknown
   */
  commit(request: CommitRequest, deadlineMs: number): Promise<DecidedAnswer> {
    return this.outcome("/transactions/commit", request, deadlineMs);
  }

  /**
   * Commits several transactions in a single request to one node. An entry of the result is undefined if that outcome
   * is unknown. The result is empty if the node did not answer.
   */
  async commitAll(
    requests: readonly CommitRequest[],
    deadlineMs: number,
  ): Promise<readonly (DecidedAnswer | undefined)[]> {
    const endMs = Math.min(deadlineMs, performance.now() + SHARED_MS);
    const transactions = requests.map(({ tx, key, participants, keyspaces }) => {
      return { tx, key, participants, keyspaces: hasKeys(keyspaces) ? keyspaces : undefined };
    });
    const endpoint = this.failover.current;
    try {
      const path = "/transactions/commit-all";
      const answer = await this.exchange(endpoint, path, { transactions }, endMs);
      return v.parse(v.array(outcomeSchema), answer).map(({ outcome, reason, by }) => {
        if (outcome !== "unknown") return { outcome, reason, by };
        this.lostAnswers++;
        return undefined;
      });
    } catch (error) {
      this.countIfLost(error);
      return [];
    }
  }

  /**
   * Aborts a transaction unless it is decided, and resolves to its outcome.
   * @throws OtherCluster, or Error without an answer in time
   */
  abort(tx: TxId, deadlineMs: number, signal?: AbortSignal): Promise<DecidedAnswer> {
    return this.outcome("/transactions/abort", { tx }, deadlineMs, signal);
  }

  /**
   * Registers a participant with the cluster. This needs operator rights.
   * @throws BadRequest, or Error if no answer arrives in time
   */
  async register(candidate: Omit<Registration, "identity">, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    await this.ask(REGISTER, candidate, v.unknown(), deadlineMs, { signal });
  }

  async committedWith(key: string, deadlineMs: number, signal?: AbortSignal): Promise<TxId | undefined> {
    const path = "/transactions/committed";
    return (await this.ask(path, { key }, committedSchema, deadlineMs, { signal })).tx ?? undefined;
  }

  async read(keyspace: string, range: KeyRange, deadlineMs: number, options?: AskOptions): Promise<KeyAnswer> {
    const body = { keyspace, ...range };
    const path = "/transactions/read";
    const answer = await this.ask(path, body, valuesSchema, deadlineMs, options);
    if ("refused" in answer) throw new QuorateError("refused", `${keyspace}: ${answer.refused}`);
    return answer;
  }

  /**
   * Prepares a branch of another cluster's transaction, and resolves to the vote.
   *
   * The request is retried only if it reached a node of the wrong cluster. Any other retry could create a duplicate
   * that arrives after the commit. That would prepare the branch again, and recovery would commit it a second time.
   * @throws BadRequest, OtherCluster, or Error without an answer in time
   */
  async prepareBranch(keyspace: string, tx: string, work: KeyWorkRequest, deadlineMs: number): Promise<string> {
    const { endpoints, onlyLedger } = this;
    const path = "/transactions/branch/prepare";
    const body = { keyspace, tx, work };
    const attempt = async (endpoint: string): Promise<string> => {
      try {
        const answer = await this.exchange(endpoint, path, body, deadlineMs, onlyLedger);
        return v.parse(voteSchema, answer).vote;
      } catch (error) {
        if (!(error instanceof OtherCluster)) throw error;
        throw new NodeFailure("rejected", error.message, { isFinal: true });
      }
    };
    // Try each node exactly once. Other requests skip nodes that have timed out before, but here that could keep the
    // loop over the nodes from ending.
    const nodes = new Failover([...new Set([this.failover.current, ...endpoints])]);
    return nodes.run(attempt, { effect: "once", unavailable: () => new OtherCluster(endpoints, onlyLedger) });
  }

  async settleBranch(keyspace: string, tx: string, outcome: Outcome, deadlineMs: number): Promise<void> {
    await this.ask("/transactions/branch/settle", { keyspace, tx, outcome }, v.unknown(), deadlineMs);
  }

  /** Lists the prepared branches in `keyspace` that belong to another cluster's ledger. */
  async branchesInDoubt(keyspace: string, ledger: string, deadlineMs: number): Promise<readonly string[]> {
    const path = "/transactions/branch/in-doubt";
    return (await this.ask(path, { keyspace, ledger }, branchesSchema, deadlineMs)).txs;
  }

  /** Closes the connections. Running requests are retried on new ones. */
  close(): void {
    this.http.close();
  }

  /** Closes the connections, and makes running and later requests fail. */
  destroy(): void {
    this.failover.close();
    this.close();
  }

  /** Repeats a request until a node returns the outcome. */
  private async outcome(
    path: string,
    body: { readonly tx: TxId },
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<DecidedAnswer> {
    const { ledger } = parseTxId(body.tx)!;
    return this.ask(path, body, decidedSchema, deadlineMs, { ledger, signal });
  }

  /**
   * Sends a request to one node after the other until one answers. The request must be idempotent.
   * @throws OtherCluster if no endpoint has that ledger
   */
  private async ask<T>(
    path: string,
    body: object | undefined,
    schema: v.GenericSchema<unknown, T>,
    deadlineMs: number,
    { ledger = this.onlyLedger, failures, signal }: AskOptions = {},
  ): Promise<T> {
    const others = new Set<string>();
    const attempt = async (endpoint: string): Promise<T> => {
      const wanted = ledger ?? this.ledger;
      try {
        return v.parse(schema, await this.exchange(endpoint, path, body, deadlineMs, wanted));
      } catch (error) {
        this.countIfLost(error);
        if (failures?.has(endpoint) === false) failures.set(endpoint, error);
        if (error instanceof OtherCluster) others.add(endpoint);
        if (this.endpoints.every((each) => others.has(each))) {
          if (this.ledger === wanted) this.ledger = undefined;
          if (ledger !== undefined) throw new OtherCluster(this.endpoints, ledger);
          others.clear();
        }
        if (error instanceof BadRequest) throw error;
        throw new NodeFailure("unknown", messageOf(error), { cause: error });
      }
    };
    const effect = CHANGES.test(path) ? "idempotent" : "none";
    return this.failover.run(attempt, { effect, deadline: deadlineMs, signal });
  }

  private async exchange(
    endpoint: string,
    path: string,
    body: object | undefined,
    deadlineMs: number,
    ledger: string | undefined = this.ledger,
  ): Promise<unknown> {
    if (this.failover.isClosed) throw closed();
    const headers = {
      ...(ledger !== undefined && { [LEDGER_HEADER]: ledger }),
      // Send the operator token, but only to our own cluster. A node includes the participants' addresses in its answer
      // only for operators.
      ...((body === undefined || path === REGISTER) && this.isOwn && operatorHeaders(endpoint)),
    };
    const waitMs = Math.min(NODE_MS, Math.max(1, deadlineMs - performance.now()));
    this.silent.probe();
    try {
      const { status, text } = await this.http.send(endpoint, path, body, waitMs, headers);
      const value = JSON.parse(text) as unknown;
      if (status === 200) return value;
      if (status === WRONG_LEDGER) throw new OtherCluster([endpoint], ledger);
      // A node opens its port before it loads its services, so another node or a later request may succeed.
      if (status === 404) {
        throw new Error(
          `${endpoint} has no ${path}: it is starting, or does not run the service transactions of this build`,
        );
      }
      const reason = `${endpoint} answers ${status}: ${text.trim()}`;
      if (status >= 400 && status < 500) throw new BadRequest(reason);
      throw new Error(reason);
    } catch (error) {
      if (error instanceof BadRequest) throw error;
      this.silent.onError(endpoint, error);
      // Switch to another node right here, and not only when retrying. Some requests are never retried, and their
      // failures should make us leave the node too.
      if (this.failover.current === endpoint) this.failover.leave();
      throw error;
    }
  }

  /**
   * Counts a failed request whose effect is unknown. Even an HTTP error counts, because it may come from a proxy that
   * has forwarded the request.
   */
  private countIfLost(error: unknown): void {
    if (!(error instanceof OtherCluster) && codeOf(error) !== "ECONNREFUSED") this.lostAnswers++;
  }
}

export function hasKeys(keyspaces: CommitRequest["keyspaces"]): boolean {
  return Object.keys(keyspaces).length > 0;
}

/** The request is invalid. Every node would refuse it, so it is not retried. */
export class BadRequest extends QuorateError {
  constructor(reason: string) {
    super("refused", reason);
  }
}

export class OtherCluster extends QuorateError {
  constructor(endpoints: readonly string[], ledger: string = "") {
    super(
      "refused",
      `the nodes at ${endpoints.join(", ")} belong to another cluster: set endpoints to nodes of the cluster with the ledger ${ledger}`,
    );
  }
}
