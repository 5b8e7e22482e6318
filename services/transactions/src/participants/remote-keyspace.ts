/**
 * Another cluster's key space as a participant. The client prepares its branch there, as in a database. A branch's name
 * includes the participant's name, because one key space may be registered under two names.
 */

import type { Outcome, TxId } from "@quorate/commit";
import { ANSWER_MS, branchId, txOfBranch } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";

import { TransactionAborted } from "../client/aborted.ts";
import {
  BadRequest,
  type KeyAnswer,
  type KeyWorkRequest,
  LedgerClient,
  OtherCluster,
} from "../client/ledger-client.ts";
import { within } from "../time.ts";
import { checkIdentity } from "./identity.ts";
import { type KeyspaceAddress, readKeyspaceAddress } from "./keyspace-address.ts";
import type { KeyRange } from "./keyspace.ts";
import { type Branch, codeOf, type Participant, ParticipantError, type ParticipantOptions } from "./participant.ts";

/** Time for each node to answer the check of an address. */
const CHECK_MS = 4000;
/**
 * A read times out this many milliseconds before its transaction does. The application then gets the read's error,
 * which names the cause, instead of a general timeout.
 */
const EARLY_MS = 10;

export class RemoteKeyspace implements Participant {
  readonly type = "keyspace";
  readonly name: string;
  /** The ledger of the registered cluster. The identity of a key space is `LEDGER/KEYSPACE`. */
  private readonly ledger: string | undefined;
  private readonly address: KeyspaceAddress;
  private readonly cluster: LedgerClient;

  /** @throws ParticipantError if the address is invalid, or names another key space than the registered one */
  constructor({ name, url, identity }: ParticipantOptions) {
    this.name = name;
    this.address = readKeyspaceAddress(name, url);
    const { endpoints, tls, keyspace } = this.address;
    // Every request names the registered cluster's ledger, so nodes of any other cluster reject it.
    const ledger = identity?.split("/")[0];
    checkIdentity({ name, identity }, `${ledger}/${keyspace}`);
    this.ledger = ledger;
    this.cluster = new LedgerClient(endpoints, tls, ledger);
  }

  /** Asks all nodes in the address. At least one must answer, and all that answer must belong to the same cluster. */
  async check(ledger: string): Promise<string> {
    const { endpoints, keyspace, tls } = this.address;
    const deadlineMs = performance.now() + CHECK_MS;
    const ledgers = new Set<string>();
    const errors: unknown[] = [];
    const checkNode = async (endpoint: string): Promise<void> => {
      const node = new LedgerClient([endpoint], tls);
      try {
        await node.branchesInDoubt(keyspace, ledger, deadlineMs);
        ledgers.add((await node.describe(deadlineMs)).ledger);
      } catch (error) {
        errors.push(error);
      } finally {
        node.close();
      }
    };
    await Promise.all(endpoints.map(checkNode));
    const error = ledgers.size === 0 ? errors[0] : errors.find((each) => each instanceof BadRequest);
    if (error !== undefined) throw new ParticipantError(this.name, messageOf(error), error);
    if (ledgers.size > 1) {
      const reason = "its address has nodes of several clusters: list the nodes of one";
      throw new ParticipantError(this.name, reason);
    }
    const [found] = ledgers;
    return `${found}/${keyspace}`;
  }

  /**
   * Reads keys from the other cluster.
   * @throws ParticipantError
   */
  async read(range: KeyRange, deadlineMs: number, signal?: AbortSignal): Promise<KeyAnswer> {
    const endMs = deadlineMs - EARLY_MS;
    // Let the HTTP requests time out a little before this method does. The client can then record the unresponsive node
    // first, so that the next transaction starts with another node.
    const requestsMs = endMs - EARLY_MS;
    const failures = new Map<string, unknown>();
    try {
      return await within(endMs, this.cluster.read(this.address.keyspace, range, requestsMs, { failures, signal }));
    } catch (error) {
      if (performance.now() < requestsMs) throw this.explain(error);
      // Give the error no `cause` on purpose. A timeout as the cause would make the transaction retry with almost no
      // time left. The retry's error would then replace this more useful one.
      throw new ParticipantError(this.name, whyLate([...failures.values()]));
    }
  }

  begin(tx: TxId): Promise<RemoteBranch> {
    return Promise.resolve(new RemoteBranch(tx, this));
  }

  /** Resolves to the vote: `prepared`, the reason of a refusal, or `unknown`. */
  async prepare(tx: TxId, work: KeyWorkRequest): Promise<string> {
    const { cluster, address, name } = this;
    try {
      const deadlineMs = performance.now() + ANSWER_MS;
      return await cluster.prepareBranch(address.keyspace, branchId(tx, name), work, deadlineMs);
    } catch (error) {
      if (error instanceof BadRequest || error instanceof OtherCluster) throw this.explain(error);
      return "unknown";
    }
  }

  settle(tx: TxId, outcome: Outcome): Promise<void> {
    const { cluster, address, name } = this;
    return this.ask((endMs) => cluster.settleBranch(address.keyspace, branchId(tx, name), outcome, endMs));
  }

  async inDoubt(ledger: string): Promise<readonly TxId[]> {
    const { cluster, address, name } = this;
    const branches = await this.ask((endMs) => cluster.branchesInDoubt(address.keyspace, ledger, endMs));
    return branches.flatMap((branch) => txOfBranch(branch, name, ledger) ?? []);
  }

  /** Always empty: a key space keeps no marker rows for committed branches, because they would fill its memory. */
  committed(): Promise<ReadonlySet<TxId>> {
    return Promise.resolve(new Set());
  }

  markers(): Promise<readonly TxId[]> {
    return Promise.resolve([]);
  }

  async forget(): Promise<void> {
    // Nothing to do, because a key space keeps no marker rows.
  }

  close(): Promise<void> {
    this.cluster.close();
    return Promise.resolve();
  }

  destroy(): void {
    this.cluster.destroy();
  }

  /**
   * Sends a request to the other cluster with the standard timeout.
   * @throws ParticipantError
   */
  private async ask<T>(request: (deadlineMs: number) => Promise<T>): Promise<T> {
    try {
      return await request(performance.now() + ANSWER_MS);
    } catch (error) {
      throw this.explain(error);
    }
  }

  private explain(error: unknown): ParticipantError {
    const reason =
      error instanceof OtherCluster
        ? `its address leads to another cluster than the registered one, with the ledger ${this.ledger}: correct the address, or remove the participant if that cluster is lost`
        : messageOf(error);
    return new ParticipantError(this.name, reason, error);
  }
}

export class RemoteBranch implements Branch {
  /** The reads and writes to prepare. The transaction sets them when the application's work has ended. */
  work: KeyWorkRequest = { reads: [], writes: [] };
  private readonly tx: TxId;
  private readonly keyspace: RemoteKeyspace;
  /** The key space's answer to the prepare, or undefined before that. */
  private vote: string | undefined;

  constructor(tx: TxId, keyspace: RemoteKeyspace) {
    this.tx = tx;
    this.keyspace = keyspace;
  }

  async prepare(): Promise<void> {
    const { tx, keyspace } = this;
    this.vote = await keyspace.prepare(tx, this.work);
    if (this.vote === "prepared") return;
    throw new TransactionAborted(tx, this.vote === "unknown" ? "lost" : this.vote, keyspace.name);
  }

  async settle(outcome: Outcome): Promise<void> {
    if (this.vote === "unknown") throw new Error("the key space may still prepare the transaction");
    if (this.vote === "prepared") await this.keyspace.settle(this.tx, outcome);
  }

  abandon(): void {
    // Nothing to do: recovery ends the branch if it is prepared.
  }
}

/** Builds the error message for a read that timed out, from the nodes' errors. */
function whyLate(errors: readonly unknown[]): string {
  const causes = errors.map(messageOf);
  if (errors.every((error) => codeOf(error) === "ETIMEDOUT")) {
    causes.push("a node is paused, unreachable or without a quorum, or a key is locked by a prepared transaction");
  }
  return `the transaction has reached its time limit during a read: ${causes.join("; ")}`;
}
