/** A key space of another cluster as a participant. The client prepares its branch there, as in a database. */

import type { Outcome, TxId } from "@quorate/commit";
import * as v from "valibot";

import { TransactionAborted } from "../client/aborted.ts";
import {
  BadRequest,
  type KeyAnswer,
  type KeyWorkRequest,
  LedgerClient,
} from "../client/ledger-client.ts";
import { readKeyspaceAddress } from "./keyspace-address.ts";
import type { KeyRange } from "./keyspace.ts";
import {
  ANSWER_MS,
  type Branch,
  messageOf,
  type Participant,
  ParticipantError,
  type ParticipantOptions,
} from "./participant.ts";

const txsSchema = v.object({ txs: v.array(v.string()) });
const voteSchema = v.object({ vote: v.string() });

export class RemoteKeyspace implements Participant {
  readonly type = "keyspace";
  readonly name: string;
  private readonly keyspace: string;
  private readonly cluster: LedgerClient;

  /** @throws ParticipantError if the address is invalid */
  constructor({ name, url }: ParticipantOptions) {
    const { endpoints, keyspace, tls } = readKeyspaceAddress(name, url);
    this.name = name;
    this.keyspace = keyspace;
    this.cluster = new LedgerClient(endpoints, tls);
  }

  async check(ledger: string): Promise<void> {
    await this.inDoubt(ledger);
  }

  read(range: KeyRange, deadlineMs: number): Promise<KeyAnswer> {
    return this.cluster.read(this.keyspace, range, deadlineMs);
  }

  begin(tx: TxId): Promise<RemoteBranch> {
    return Promise.resolve(new RemoteBranch(tx, this));
  }

  /**
   * Resolves to the vote: `prepared`, the reason of a refusal, or `unknown`. The request is never repeated: a copy that
   * arrived after the commit would prepare the branch again, and recovery would commit it a second time.
   */
  async prepare(tx: TxId, work: KeyWorkRequest): Promise<string> {
    const body = { keyspace: this.keyspace, tx, work };
    try {
      const path = "/transactions/branch/prepare";
      return (await this.cluster.askOnce(path, body, voteSchema, performance.now() + ANSWER_MS))
        .vote;
    } catch (error) {
      if (error instanceof BadRequest) throw new ParticipantError(this.name, error.message, error);
      return "unknown";
    }
  }

  async settle(tx: TxId, outcome: Outcome): Promise<void> {
    await this.ask("settle", { tx, outcome }, v.unknown());
  }

  async inDoubt(ledger: string): Promise<readonly TxId[]> {
    return (await this.ask("in-doubt", { ledger }, txsSchema)).txs;
  }

  /** A key space has no marker rows: they would fill its memory. */
  committed(): Promise<ReadonlySet<TxId>> {
    return Promise.resolve(new Set());
  }

  markers(): Promise<readonly TxId[]> {
    return Promise.resolve([]);
  }

  async forget(): Promise<void> {
    // There are no marker rows.
  }

  close(): Promise<void> {
    this.cluster.close();
    return Promise.resolve();
  }

  private async ask<T>(
    request: string,
    body: object,
    schema: v.GenericSchema<unknown, T>,
  ): Promise<T> {
    const { cluster, keyspace } = this;
    const path = `/transactions/branch/${request}`;
    try {
      return await cluster.ask(path, { keyspace, ...body }, schema, performance.now() + ANSWER_MS);
    } catch (error) {
      throw new ParticipantError(this.name, messageOf(error), error);
    }
  }
}

export class RemoteBranch implements Branch {
  /** Set when the work of the transaction has ended. */
  work: KeyWorkRequest = { reads: [], writes: [] };
  private readonly tx: TxId;
  private readonly keyspace: RemoteKeyspace;
  /** Undefined before the prepare. */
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
