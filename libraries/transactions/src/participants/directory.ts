/** An application's participants. Each is checked on first use, and again after its database was replaced. */

import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";

import { closed } from "@quorate/calls";
import { LEDGER_LENGTH, PARTICIPANT_NAME } from "@quorate/commit/ledger";
import { checkOptionNames, messageOf } from "@quorate/kernel";
import { type Log } from "@quorate/net/log";

import type { Orm } from "../enlist/orm.ts";
import { type Checked, checkParticipant } from "./check.ts";
import { OtherIdentity } from "./identity.ts";
import { type Candidate, type Openable, type OpenParticipant, typeOf } from "./open.ts";
import { hasCause, NO_TABLE } from "./participant.ts";
import { Participants } from "./participants.ts";
import { checkedPassword, type PasswordFunction } from "./passwords.ts";
import { type ParticipantRisk, RISKS } from "./risks.ts";
import { StrandedBranches } from "./stranded-branches.ts";

export interface ParticipantAddress {
  /**
   * The participant's URL, such as `postgres://app@db1:5432/shop`. Quorate opens a few connections of its own to a
   * database, so that recovery never waits for your pool. If your ORM goes through a pooler such as PgBouncer, give the
   * server's direct address here. `undefined`, as from a missing environment variable, is a `TypeError`.
   */
  readonly url: string | undefined;
  /**
   * Your ORM or pool for the same database, such as `fromDrizzle(db)`. Without it, runs get no handle for this
   * database.
   */
  readonly orm?: Orm | undefined;
  /**
   * Where the password comes from, if `url` has none: `env:NAME`, `file:PATH`, or for a database a function. The
   * function is called for each new connection, so it suits short-lived tokens.
   */
  readonly secret?: string | PasswordFunction;
  /**
   * The risks that you accept in this database. Without them, a run that would be exposed to one is refused.
   *
   * - `early-unlock`: a MariaDB that is not last frees its shared locks and gap locks before the later databases
   *   commit.
   * - `xa-in-binary-log`: a MariaDB or MySQL that is not last writes rows to its binary log before their outcome is
   *   known, which misleads change feeds and restores, and can stop MariaDB's replicas.
   * - `lost-commits`: the server has a setting, such as `fsync=off`, with which a crash or failover loses commits.
   */
  readonly accept?: readonly ParticipantRisk[] | undefined;
}

export interface Known extends Checked {
  /**
   * An id of this database. If the database stores a transaction's commit decision, this id becomes part of the
   * transaction's name.
   */
  readonly ledger: string;
}

/** Connections to participants by name. */
export interface Connections extends Pick<Participants, "names" | "has" | "close"> {
  get(name: string, ledger?: string): Promise<OpenParticipant | undefined>;
}

/**
 * Converts the `participants` option into a list of participants that have yet to be checked.
 * @throws TypeError for an invalid name or address
 */
export function candidatesOf(
  addresses: Readonly<Record<string, string | ParticipantAddress | undefined>>,
): readonly Candidate[] {
  return Object.entries(addresses).map(([name, address]) => {
    if (typeof address === "object")
      checkOptionNames(address, { url: true, secret: true, orm: true, accept: true }, `participants.${name}`);
    // The address is undefined if it comes from an environment variable that is not set.
    const { url = "", secret = "", orm, accept = [] } = typeof address === "string" ? { url: address } : { ...address };
    if (!PARTICIPANT_NAME.test(name)) {
      throw new TypeError(`${name}: a name must have at most 32 lower-case letters, digits, - and _`);
    }
    const type = typeOf(name, url);
    const isDatabase = type === "postgres" || type === "mariadb";
    if (orm !== undefined && !(isDatabase && Object(orm).adapter?.pool)) {
      throw new TypeError(
        `${name}: orm is for a database, and must come from a function such as fromDrizzle or fromPg`,
      );
    }
    if (orm !== undefined && ["id", "http"].includes(name)) {
      throw new TypeError(`${name}: its handle would hide tx.${name}, so choose another name`);
    }
    if (!Array.isArray(accept) || accept.some((risk) => !RISKS.includes(risk))) {
      throw new TypeError(`${name}: accept must be a list with some of these names: ${RISKS.join(", ")}`);
    }
    if (typeof secret === "function" && isDatabase) {
      return { name, type, url, secret: "", newPassword: checkedPassword(name, secret) };
    }
    if (typeof secret !== "string" || !/^(|env:\w+|file:.+)$/.test(secret)) {
      throw new TypeError(`${name}: its secret must be env:NAME or file:PATH, or for a database a function`);
    }
    return { name, type, url, secret };
  });
}

export class Directory {
  /** The databases, in the order of the configuration. */
  readonly databases: readonly Candidate[];
  readonly stranded: StrandedBranches;
  private readonly candidates: ReadonlyMap<string, Openable>;
  /** What is needed to connect to each participant. Once a participant is checked, its entry includes its identity. */
  private readonly openable: Map<string, Openable>;
  private readonly checked = new Map<string, Known>();
  private readonly checks = new Map<string, Promise<Known>>();
  private readonly logger: Log | undefined;
  private readonly closing = new AbortController();

  /** @param logger - Receives the warnings about each participant's settings, and its stranded branches. */
  constructor(candidates: readonly Candidate[], logger?: Log) {
    this.logger = logger;
    // Each running check listens to the signal, and Node would warn of a leak above ten.
    setMaxListeners(0, this.closing.signal);
    this.stranded = new StrandedBranches(logger);
    const all = candidates.map((each): Openable => ({
      ...each,
      onListed: (names) => this.stranded.onListed(each, names),
    }));
    this.databases = all.filter(({ type }) => type !== "http");
    this.candidates = new Map(all.map((each) => [each.name, each]));
    this.openable = new Map(this.candidates);
  }

  /** Returns the result of a participant's check, or undefined until the check has succeeded. */
  known(name: string): Known | undefined {
    return this.checked.get(name);
  }

  /** Checks a participant and creates its tables, unless that was done. @throws ParticipantError */
  check(name: string): Promise<Known> {
    if (this.closing.signal.aborted) return Promise.reject(closed());
    const running = this.checks.get(name) ?? this.checkNow(this.candidates.get(name)!);
    this.checks.set(name, running);
    return running;
  }

  /**
   * Checks whether an error means that a participant's database was replaced or has lost our tables. If so, it returns
   * true, and the participant is checked again before its next use.
   */
  forgetAfter(error: unknown, name: string): boolean {
    const isReplaced =
      error instanceof OtherIdentity || (hasCause(error, ...NO_TABLE) && /quorate_/.test(messageOf(error)));
    if (isReplaced && this.checked.delete(name)) {
      this.checks.delete(name);
      this.openable.set(name, this.candidates.get(name)!);
    }
    return isReplaced;
  }

  /**
   * Creates a set of connection pools for the participants.
   * @param connections - Maximum number of connections to each participant.
   * @param isChecking - Whether each participant is checked before its use. Otherwise only deciding databases are.
   */
  connect(connections: number, isChecking: boolean): Connections {
    const open = new Participants(this.openable, connections);
    const getChecked = async (name: string, ledger: string | undefined) => {
      // Loop, because `forgetAfter` may discard the check's result again before this function resumes.
      while (!this.checked.has(name)) await this.check(name);
      const isOther = ledger !== undefined && ledger !== this.checked.get(name)!.ledger;
      return isOther ? undefined : open.get(name);
    };
    return {
      names: open.names,
      has: (name) => open.has(name),
      close: () => open.close(),
      get: (name, ledger) => {
        const needsCheck = ledger !== undefined || (isChecking && !this.checked.has(name));
        return needsCheck && open.has(name) ? getChecked(name, ledger) : open.get(name);
      },
    };
  }

  /** Ends the running checks, which have connections of their own. */
  async close(): Promise<void> {
    this.closing.abort();
    await Promise.allSettled(this.checks.values());
  }

  private async checkNow(candidate: Openable): Promise<Known> {
    const { name } = candidate;
    try {
      const checked = await checkParticipant(candidate, candidate !== this.databases.at(-1), this.closing.signal);
      const known = { ...checked, ledger: ledgerOf(checked.identity) };
      const warn = (text: string): void => this.logger?.warn({ participant: name }, `${name}: ${text}`);
      for (const warning of checked.warnings) warn(warning);
      this.openable.set(name, { ...candidate, identity: checked.identity, warn });
      this.checked.set(name, known);
      return known;
    } catch (error) {
      this.checks.delete(name);
      throw error;
    }
  }
}

function ledgerOf(identity: string): string {
  const number = createHash("sha256").update(identity).digest().readUIntBE(0, 6);
  return (number % 36 ** LEDGER_LENGTH).toString(36).padStart(LEDGER_LENGTH, "0");
}
