/** One attempt at a transaction: its branches and its work in key spaces. */

import type { Outcome, TxId } from "@quorate/commit";

import type { MariaDbBranch } from "../participants/mariadb-branch.ts";
import type { OpenParticipant } from "../participants/open.ts";
import type { Branch, BranchLimits } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import { branchId } from "../tx-id.ts";
import { KeyspaceWork, type ReadKeys } from "./keyspace-work.ts";
import type { KeyWorkRequest } from "./ledger-client.ts";
import { within } from "../time.ts";
import { deadlineOf } from "./time-limit.ts";

type BranchOf<T extends OpenParticipant["type"]> = Awaited<
  ReturnType<Extract<OpenParticipant, { type: T }>["begin"]>
>;

/** Work of a transaction in a PostgreSQL database; results are those of `pg`. */
export type PostgresWork = Pick<PostgresBranch, "query">;
/** Work of a transaction in a MariaDB database; results are those of `mysql2/promise`. */
export type MariaDbWork = Pick<MariaDbBranch, "query">;

export interface HttpWork {
  /** Adds a JSON value that the service applies if the transaction commits. */
  add(work: unknown): Promise<void>;
}

/** The branch that decides for the whole transaction. */
export interface DecidingBranch {
  /** Also the name of the transaction. */
  readonly id: string;
  readonly branch: Branch & Required<Pick<Branch, "commit">>;
  /** A marker row for each other participant, by which `quorate tx show` finds it. */
  readonly markers: readonly string[];
}

export interface TransactionOptions {
  readonly id: TxId;
  readonly participants: Participants;
  readonly limits: BranchLimits;
  readonly readKeys: ReadKeys;
  readonly decider: string | undefined;
}

export class Transaction {
  readonly id: TxId;
  private readonly participants: Participants;
  private readonly limits: BranchLimits;
  private readonly readKeys: ReadKeys;
  private readonly branches = new Map<string, Promise<Branch>>();
  /** Work in key spaces of this cluster, and in those of others. */
  private readonly spaces = new Map<string, KeyspaceWork>();
  private readonly remoteSpaces = new Map<string, KeyspaceWork>();
  /** The last query to each participant, until it has ended. */
  private readonly queries = new Map<string, Promise<unknown>>();
  /** Prepares that have begun, by participant. */
  private readonly prepares = new Map<string, Promise<void>>();
  /** Participants that were not registered when the work used them. */
  private missing: readonly string[] = [];
  private isClosed = false;
  /** The database that decides; undefined for the ledger. */
  private decider: string | undefined;

  constructor({ id, participants, limits, readKeys, decider }: TransactionOptions) {
    this.id = id;
    this.participants = participants;
    this.limits = limits;
    this.readKeys = readKeys;
    this.decider = decider;
  }

  /** The part of the transaction in a PostgreSQL database that is registered under this name. */
  postgres(name: string): PostgresWork {
    return {
      query: (sql, values) => this.query(name, "postgres", (branch) => branch.query(sql, values)),
    };
  }

  /** The part of the transaction in a MariaDB database that is registered under this name. */
  mariadb(name: string): MariaDbWork {
    return {
      query: (sql, values) => this.query(name, "mariadb", (branch) => branch.query(sql, values)),
    };
  }

  /** The part of the transaction at a service that is registered under this name. */
  http(name: string): HttpWork {
    return { add: async (work) => (await this.branch(name, "http")).add(work) };
  }

  /** The part of the transaction in a key space of the cluster, or in one of another that is registered under this name. */
  keyspace(name: string): KeyspaceWork {
    const known = this.spaces.get(name) ?? this.remoteSpaces.get(name);
    if (known !== undefined) return known;
    const work = new KeyspaceWork((range) => this.readKeys(name, range));
    if (this.isClosed) work.close();
    (this.participants.isKeyspace(name) ? this.remoteSpaces : this.spaces).set(name, work);
    return work;
  }

  /** Participants with a branch. */
  get names(): readonly string[] {
    return [...this.branches.keys()];
  }

  /** Whether it has read or written keys of a key space of this cluster. */
  get hasKeys(): boolean {
    return [...this.spaces.values()].some((work) => !work.isEmpty);
  }

  /** For the client: whether the work has used a name that was neither registered nor one of these key spaces. */
  hasUnknownName(keyspaces: readonly string[]): boolean {
    return (
      this.missing.length > 0 || [...this.spaces.keys()].some((name) => !keyspaces.includes(name))
    );
  }

  /** For the client: whether such a name is registered by now. */
  get isOutdated(): boolean {
    const { missing, participants, spaces } = this;
    return (
      missing.some((name) => participants.has(name)) ||
      [...spaces.keys()].some((name) => participants.isKeyspace(name))
    );
  }

  /** For the client: encodes the work in key spaces for the commit request. */
  keyWork(): Readonly<Record<string, KeyWorkRequest>> {
    const works: [string, KeyWorkRequest][] = [];
    for (const [name, work] of this.spaces) if (!work.isEmpty) works.push([name, work.request]);
    return Object.fromEntries(works);
  }

  /** For the client: ends the work. @throws Error if a query is running, since the commit would ignore its failure */
  endWork(): void {
    this.close();
    for (const [name, work] of this.remoteSpaces) {
      if (!work.isEmpty) this.branches.set(name, this.beginRemote(name, work.request));
    }
    const [name] = this.queries.keys();
    if (name === undefined) return;
    throw new Error(
      `the work has returned before its query to ${name} has ended: await each query`,
    );
  }

  /**
   * For the client: the branch that decides instead of the ledger. That is the participant named by the application, or
   * the only participant. @throws Error if the named participant cannot decide
   */
  async deciding(): Promise<DecidingBranch | undefined> {
    const { decider, hasKeys } = this;
    const [name] = this.names;
    if (decider === undefined && (name === undefined || this.branches.size > 1 || hasKeys)) return;
    const participant = decider ?? name!;
    const branch = await this.branches.get(participant);
    const hasRemoteKeys = [...this.remoteSpaces.values()].some((work) => !work.isEmpty);
    if (branch !== undefined && !hasKeys && !hasRemoteKeys && canCommit(branch)) {
      this.decider = participant;
      const others = this.names.filter((each) => each !== participant);
      const markers = others.map((each) => branchId(branchId(this.id, each), participant));
      return { id: branchId(this.id, participant), branch, markers };
    }
    if (decider === undefined) return;
    throw new Error(
      `${decider} cannot decide: it must be a database of the transaction, without key spaces`,
    );
  }

  /** For the client: prepares all branches except the one that decides. @throws the first error */
  async prepare(): Promise<void> {
    for (const [name, branch] of this.branches) {
      if (name === this.decider) continue;
      this.prepares.set(
        name,
        branch.then((begun) => begun.prepare()),
      );
    }
    await Promise.all(this.prepares.values());
  }

  /**
   * For the client: commits or aborts all branches except the one that has decided. Resolves to the participants where
   * that is left to recovery.
   *
   * @param deadlineMs - The time limit of the transaction, by `performance.now`.
   */
  async settle(outcome: Outcome, deadlineMs: number): Promise<readonly string[]> {
    this.close();
    const pending: string[] = [];
    const endMs = deadlineOf("settle", deadlineMs);
    const settle = async (name: string, begun: Promise<Branch>): Promise<void> => {
      try {
        await within(
          endMs,
          begun.then(async (branch) => {
            // A rollback that overtakes the prepare would have no effect.
            await this.prepares.get(name)?.catch(() => {});
            return branch.settle(outcome);
          }),
        );
      } catch {
        pending.push(name);
        // It may still wait for a connection, or its database for a standby.
        begun.then((branch) => branch.abandon()).catch(() => {});
      }
    };
    const open = [...this.branches].filter(([name]) => {
      return outcome === "aborted" || name !== this.decider;
    });
    await Promise.all(open.map(([name, branch]) => settle(name, branch)));
    return pending;
  }

  /** For the client: drops all connections. Recovery ends what is prepared. */
  abandon(): void {
    this.close();
    for (const branch of this.branches.values()) {
      branch.then((begun) => begun.abandon()).catch(() => {});
    }
  }

  private close(): void {
    this.isClosed = true;
    for (const work of this.spaces.values()) work.close();
    for (const work of this.remoteSpaces.values()) work.close();
  }

  /** Sends a query after the earlier ones have ended. The driver's own queue would send it even after a rollback. */
  private async query<T extends OpenParticipant["type"], Result>(
    name: string,
    type: T,
    send: (branch: BranchOf<T>) => Promise<Result>,
  ): Promise<Result> {
    const ready = Promise.allSettled([this.branch(name, type), this.queries.get(name)]);
    const query = ready.then(async () => send(await this.branch(name, type)));
    this.queries.set(name, query);
    try {
      return await query;
    } finally {
      if (this.queries.get(name) === query) this.queries.delete(name);
    }
  }

  private branch<T extends OpenParticipant["type"]>(name: string, type: T): Promise<BranchOf<T>> {
    if (this.isClosed) return Promise.reject(new Error("the transaction has ended"));
    const known = this.branches.get(name) ?? this.begin(name, type);
    this.branches.set(name, known);
    // `begin` has checked the type.
    return known as Promise<BranchOf<T>>;
  }

  private async beginRemote(name: string, work: KeyWorkRequest): Promise<Branch> {
    // `begin` checks the type.
    const branch = (await this.begin(name, "keyspace")) as BranchOf<"keyspace">;
    branch.work = work;
    return branch;
  }

  private async begin(name: string, type: OpenParticipant["type"]): Promise<Branch> {
    const participant = await this.participants.get(name);
    if (participant === undefined) {
      this.missing = [...this.missing, name];
      throw new Error(`there is no participant ${name}`);
    }
    if (participant.type !== type) {
      throw new Error(`${name} is a participant of type ${participant.type}, not ${type}`);
    }
    const { id, decider, limits } = this;
    // The name of the decider in the branch's name lets recovery find the decision.
    const needsDecider = decider !== undefined && name !== decider;
    return participant.begin(needsDecider ? branchId(id, decider) : id, limits);
  }
}

function canCommit(branch: Branch): branch is DecidingBranch["branch"] {
  return branch.commit !== undefined;
}
