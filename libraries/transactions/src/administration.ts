/** Administrators' commands. They connect directly to the participants, so they work while the application is down. */

import type { TxId } from "@quorate/commit";
import {
  forgetHeuristics,
  inspectAtDecider,
  inspectDatabases,
  type Listing,
  parseTxId,
  resolveAtDatabases,
  type TxView,
  withHeuristics,
} from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";

import { candidatesOf, type Connections, Directory, type ParticipantAddress } from "./participants/directory.ts";
import { openParticipant } from "./participants/open.ts";
import { answerOf, shutDown } from "./participants/participant.ts";
import { perform, systemTimers } from "./tasks.ts";

const CONNECTIONS = 4;

/**
 * Runs the statements of `quorate schema` in a database.
 * @param address - The database, with a user who may create schemas and grant privileges.
 * @throws ParticipantError. MariaDB and MySQL may have run some of the statements then.
 */
export async function applySchema(address: ParticipantAddress, statements: readonly string[]): Promise<void> {
  const database = await openParticipant(candidatesOf({ schema: address })[0]!, 1);
  try {
    if ("execute" in database) await database.execute(statements);
  } finally {
    await shutDown(database);
  }
}

export class Administration {
  private readonly directory: Directory;
  private readonly participants: Connections;

  /**
   * @param addresses - The participants' URLs, under the names that the application uses.
   * @throws TypeError for an invalid name or address
   */
  constructor(addresses: Readonly<Record<string, string>>) {
    this.directory = new Directory(candidatesOf(addresses));
    this.participants = this.directory.connect(CONNECTIONS, false);
  }

  /** Lists the transactions that have prepared branches or heuristic outcomes. */
  async list(): Promise<Listing> {
    const { participants } = this;
    let listing = await perform(inspectDatabases(participants, systemTimers));
    for (const { name } of this.directory.databases) {
      if (Object.hasOwn(listing.problems, name)) continue;
      try {
        // Make sure that an application has used this database: the query fails if our tables are missing. Do this
        // before `check`, which would create the tables.
        await answerOf(name, (await participants.get(name))!.committed(["q"]));
        const { ledger } = await this.directory.check(name);
        listing = await perform(withHeuristics(listing, ledger, systemTimers, participants));
        listing = { ...listing, transactions: [...listing.transactions, ...(await this.earlyCommitsAt(name))] };
      } catch (error) {
        listing = { ...listing, problems: { ...listing.problems, [name]: messageOf(error) } };
      }
    }
    return this.withStranded(listing);
  }

  /** Lists the aborted transactions in which a statement such as `TRUNCATE` has committed this database's part. */
  private async earlyCommitsAt(participant: string): Promise<readonly TxView[]> {
    const database = await this.participants.get(participant);
    if (database?.type !== "mariadb") return [];
    const branches = [{ participant, state: "contrary" } as const];
    const txs = await database.earlyCommits();
    return txs.map((tx) => ({ tx, state: "aborted", deadlineMs: parseTxId(tx)!.deadlineMs, branches }));
  }

  /** Adds the branches that recovery cannot end. What to do about each goes into its participant's problem. */
  private withStranded(listing: Listing): Listing {
    const [views, problems] = [new Map<TxId, TxView>(), { ...listing.problems }];
    for (const participant of this.participants.names) {
      for (const { tx, deadlineMs, reason } of this.directory.stranded.at(participant)) {
        const branches = [...(views.get(tx)?.branches ?? []), { participant, state: "prepared" } as const];
        views.set(tx, { tx, state: "undecidable", deadlineMs, branches });
        const earlier = Object.hasOwn(problems, participant) ? `${problems[participant]}\n` : "";
        problems[participant] = `${earlier}recovery cannot end ${tx}: ${reason}`;
      }
    }
    return { transactions: [...listing.transactions, ...views.values()], problems };
  }

  /**
   * Returns a transaction's state.
   * @throws Error if the deciding database is not among the given ones, or does not answer
   */
  async show(tx: TxId): Promise<TxView> {
    await this.checkOwn(tx);
    const early = (await this.earlyCommitsAt(parseTxId(tx)!.decider!)).find((view) => view.tx === tx);
    return early ?? perform(inspectAtDecider(this.participants, tx, systemTimers));
  }

  /** Aborts a transaction if it is undecided, and ends its branches. @throws Error as {@link show} */
  async resolve(tx: TxId): Promise<TxView> {
    await this.checkOwn(tx);
    return perform(resolveAtDatabases(this.participants, tx, systemTimers));
  }

  /**
   * Acknowledges a transaction's heuristic outcome, so that {@link list} no longer shows it.
   * @throws Error in the same cases as {@link show}, or if the transaction has no heuristic outcome
   */
  async acknowledge(tx: TxId): Promise<TxView> {
    await this.checkOwn(tx);
    const decider = await this.participants.get(parseTxId(tx)!.decider!);
    if (decider?.type === "mariadb" && (await decider.earlyCommits()).includes(tx)) {
      await decider.forgetEarlyCommit(tx);
      return this.show(tx);
    }
    if (await perform(forgetHeuristics(this.participants, tx, systemTimers))) return this.show(tx);
    throw new Error(`${tx} needs no attention, or a participant does not answer`);
  }

  close(): Promise<void> {
    return this.participants.close();
  }

  private async checkOwn(tx: TxId): Promise<void> {
    const { ledger, decider } = parseTxId(tx) ?? {};
    if (decider === undefined) throw new Error(`${tx} is not the name of a transaction: quorate tx list shows those`);
    if ((await this.participants.get(decider, ledger)) !== undefined) return;
    throw new Error(`none of these databases decides ${tx}: give the ${decider} of its application`);
  }
}
