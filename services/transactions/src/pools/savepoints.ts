/**
 * An application or its ORM may begin transactions of its own inside `Transactions.run`. This file emulates them as
 * savepoints in the database's branch. Only one of them is open at a time (see turns.ts), and each gets the isolation
 * that it asks for (see isolation.ts).
 *
 * If another connection's statement runs while a savepoint is open, the savepoint becomes _shared_. A shared savepoint
 * can still commit, but rolling it back would undo that statement too, and so fails the attempt.
 */

import { setImmediate } from "node:timers/promises";

import { ParticipantError } from "../participants/participant.ts";
import { type Effects, effectsOf, localSettingsOf, releasesSessionLock } from "./effects.ts";
import { Isolation, type Unit } from "./isolation.ts";
import { LocalSettings } from "./local-settings.ts";
import type { Settings } from "./settings.ts";
import { classify, type DatabaseType, type Level, levelIn, type Modes } from "./statements.ts";
import { Turns, type Urgency } from "./turns.ts";

/** Settings for the next attempt at a transaction, learned from the failures of earlier attempts. */
export interface Needs {
  /** The isolation levels that suit all of the application's transactions, by participant. */
  readonly levels: Map<string, Level>;
  /** Whether other connections' statements wait longer for an idle savepoint to end. */
  isPatient: boolean;
}

/** Fails the current attempt, so that the transaction starts again with the settings in {@link Needs} updated. */
export class Restart extends ParticipantError {}

/** A transaction that the application has begun on one of its connections. */
export class Savepoint {
  modes: Modes;
  readonly settings: Settings;
  /** Is set by the first statement. Until then, the database knows nothing of this savepoint. */
  unit: Unit | undefined;
  isShared = false;
  /** Whether another connection has written while this savepoint was open. */
  hasForeignWrite = false;
  hasFailed = false;
  /** The tables that the transaction has written. */
  readonly written: Set<string> = new Set();
  /** The settings that it has changed with `SET LOCAL`. */
  readonly locals: LocalSettings = new LocalSettings();

  constructor(modes: Modes, settings: Settings) {
    this.modes = modes;
    this.settings = settings;
  }
}

/** What a pool knows about its database. */
export interface PooledDatabase {
  readonly name: string;
  readonly type: DatabaseType;
  /** The server's default isolation level. The pool's first transaction asks for it, and later ones reuse the answer. */
  defaultLevel?: Level;
}

/** What the savepoints need of their branch. */
export interface SavepointsOptions {
  readonly database: PooledDatabase;
  readonly needs: Needs;
  /** Whether the run has `isolation: "serializable"`. That level then holds for all of the application's transactions. */
  readonly isSerializable: boolean;
  /** The statements that the application has sent straight to the branch before it first used a pool. */
  readonly direct: Iterable<string>;
  readonly hasBegun: () => boolean;
  /** Runs a statement in the branch, and resolves to its rows. */
  readonly execute: (sql: string) => Promise<readonly Record<string, unknown>[]>;
  /** Begins the branch again at a level. Resolves to false, and changes nothing, if the branch has written. */
  readonly renew: (level: Level) => Promise<boolean>;
}

const TRANSACTION = "SAVEPOINT quorate_transaction";
/** A savepoint that is put around a single statement, so that the statement's failure does not abort the whole branch. */
const GUARD = "SAVEPOINT quorate_statement";
const DEFAULT_LEVEL: Readonly<Record<DatabaseType, string>> = {
  postgres: "SHOW default_transaction_isolation",
  // The variable's name differs, so each server skips the other's comment. `SHOW VARIABLES` would work in both, but MySQL
  // counts it as a write to a temporary table.
  mariadb: "SELECT /*!80000 @@global.transaction_isolation */ /*M! @@global.tx_isolation */ AS level",
};
const ROLLS_BACK = /^\s*ROLLBACK\b/i;
const OVERLAP =
  "a transaction of the ORM was rolled back after it had waited for a query outside it, which the rollback would undo: send that query through the transaction, or after it; if it must stay, use transactions.outside()";
const INDEPENDENT =
  "a second transaction of the ORM cannot begin while the first is open, because both share one connection within run(): if it must commit independently (REQUIRES_NEW), use transactions.outside(); otherwise make it part of the first, or begin it afterwards";
const UNCOMMITTED =
  "a query outside the ORM's open transaction would see that transaction's uncommitted rows, because both share one connection within run(): send it through the transaction, or use transactions.outside()";
const FOREIGN_SETTINGS =
  "a query outside the ORM's open transaction would run with that transaction's SET LOCAL, because both share one connection within run(): send it through the transaction, or use transactions.outside()";
const EARLY_UNLOCK =
  "an advisory lock cannot be released within run(), because its next holder would not see the run's writes yet: leave out the release, since the lock ends with the run, or use a lock that ends with its transaction, such as SELECT … FOR UPDATE";
const ONE_SNAPSHOT =
  'put the run\'s queries to this database into one transaction, or pass isolation: "serializable" to run()';

export class Savepoints {
  /**
   * The error that this class has thrown to the application to keep the attempt from committing. It stays undefined if
   * the application throws an error of its own first, as it may after a failed rollback.
   */
  reported: Error | undefined;
  /** Why the attempt must not commit. */
  private error: Error | undefined;
  /** Whether a rollback has undone a write that would have stayed outside `run`. */
  private hasLostWrite = false;
  private readonly options: SavepointsOptions;
  private readonly name: string;
  private readonly type: DatabaseType;
  private readonly isolation: Isolation;
  private readonly turns = new Turns();
  private open: Savepoint | undefined;
  /**
   * The statements that the application sends straight to the branch, without a pool, count as one transaction for
   * isolation. This is their unit (see isolation.ts).
   */
  private directUnit: Unit | undefined;
  /** The database's default isolation level. It is known from the first statement on. */
  private defaultLevel: Level | undefined;
  private rollbacks: Promise<unknown> | undefined;
  /** A finished savepoint in PostgreSQL. It is released together with the next one, which saves a round trip. */
  private unreleased: string | undefined;
  /** The `SET` statements that were sent on the branch's connection, by setting name. */
  private readonly applied = new Map<string, string>();

  constructor(options: SavepointsOptions) {
    this.options = options;
    this.name = options.database.name;
    this.type = options.database.type;
    this.isolation = new Isolation(this.type, options.needs.levels.get(this.name));
  }

  /** The isolation level at which the branch must begin, or undefined for the database's default. */
  get level(): Level | undefined {
    return this.isolation.level;
  }

  begin(savepoint: Savepoint): Promise<void> {
    return this.inTurn(
      () => "late",
      async () => {
        if (this.open !== undefined) throw this.fail(INDEPENDENT);
        this.open = savepoint;
      },
    );
  }

  setModes(savepoint: Savepoint, modes: Modes): Promise<void> {
    return this.inTurnOf(savepoint, async () => {
      const { unit } = savepoint;
      if (unit !== undefined && (modes.level ?? unit.level) !== unit.level) {
        const reason = "the isolation level must be set before a transaction's first statement";
        throw new ParticipantError(this.name, reason);
      }
      savepoint.modes = { ...savepoint.modes, ...modes };
      if (unit !== undefined) await this.restrict(savepoint);
    });
  }

  /** Runs a query in one of the application's transactions. */
  query<Result>(
    owner: Savepoint,
    sql: string,
    send: () => Promise<Result>,
    values?: readonly unknown[],
  ): Promise<Result> {
    const effects = effectsOf(sql);
    return this.inTurnOf(owner, async () => {
      if (releasesSessionLock(sql)) throw this.fail(EARLY_UNLOCK);
      // MariaDB cannot change the access mode within a transaction, so we refuse the write ourselves.
      if (this.type === "mariadb" && owner.modes.isReadOnly && effects.written !== undefined) {
        throw new ParticipantError(this.name, "the transaction is read-only");
      }
      this.admit(owner.unit ?? (await this.start(owner)), effects);
      if (effects.written !== undefined) owner.written.add(effects.written);
      const names = this.type === "postgres" ? localSettingsOf(sql, values) : [];
      if (names.length > 0) await owner.locals.add(names, this.options.execute);
      return this.sendInBranch(sql, send);
    });
  }

  /** Runs a query that the application sends straight to the branch, without a pool. */
  direct<Result>(sql: string, send: () => Promise<Result>): Promise<Result> {
    const effects = effectsOf(sql);
    return this.inForeignTurn(sql, effects, async () => {
      this.directUnit ??= await this.newUnit(undefined, false);
      this.admit(this.directUnit, effects);
      // These queries form one transaction that lasts until the end of the run, so the branch cannot begin again.
      this.isolation.isClean = false;
      return this.sendInBranch(sql, send);
    });
  }

  /** Runs a query of a connection without a transaction. As with autocommit, its failure does not affect other queries. */
  alone<Result>(
    settings: Settings,
    sql: string,
    send: () => Promise<Result>,
    values?: readonly unknown[],
  ): Promise<Result> {
    const { execute } = this.options;
    const effects = effectsOf(sql);
    return this.inForeignTurn(sql, effects, async () => {
      if (releasesSessionLock(sql)) throw this.fail(EARLY_UNLOCK);
      // At `REPEATABLE READ`, InnoDB locks the rows that a write reads, as in `INSERT … SELECT … WHERE NOT EXISTS`. Such a
      // statement depends on its level just as a transaction does, so it must not be relaxed to `READ COMMITTED`.
      const isSingle = effects.written === undefined || effects.snapshotReads === 0;
      this.admit(await this.newUnit(settings.level, isSingle), effects);
      await settings.apply(this.applied, execute);
      if (this.type === "mariadb") return send();
      await execute(`${this.takeRelease()}${GUARD}`);
      this.unreleased = GUARD;
      try {
        const names = localSettingsOf(sql, values);
        return await (names.length === 0 ? send() : this.sendWithLocals(names, send));
      } catch (error) {
        await execute(`ROLLBACK TO ${GUARD}`).catch((failure: Error) => (this.error ??= failure));
        throw error;
      }
    });
  }

  /**
   * Commits a savepoint. Resolves to `ROLLBACK` if one of its statements has failed, because that is what PostgreSQL
   * does with such a transaction.
   */
  commit(savepoint: Savepoint): Promise<"COMMIT" | "ROLLBACK"> {
    return this.inTurnOf(savepoint, async () => {
      try {
        if (savepoint.unit !== undefined) await this.release(savepoint);
        this.open = undefined;
        return "COMMIT";
      } catch (error) {
        await this.undo(savepoint);
        if (this.error !== undefined || (error as { code?: string }).code !== "25P02") throw error;
        return "ROLLBACK";
      }
    });
  }

  /**
   * Rolls back to a savepoint. It never rejects, because ORMs would report that error instead of the original cause. If
   * the rollback fails, the whole attempt fails.
   */
  async rollback(savepoint: Savepoint): Promise<void> {
    this.rollbacks = Promise.allSettled([this.rollbacks, this.inTurnOf(savepoint, () => this.undo(savepoint))]);
    await this.rollbacks;
  }

  /**
   * Checks that the work has left nothing unfinished.
   * @throws Error if the attempt has failed, or a query or transaction is still open
   */
  async end(): Promise<void> {
    // Let pending statements finish first. An application can release a connection or end a stream without waiting for
    // the statement that this sends.
    await this.rollbacks;
    if (this.turns.isRunning) await setImmediate();
    if (this.error !== undefined) throw (this.reported = this.error);
    if (this.turns.isEmpty && this.open === undefined) return;
    const reason = "the work has returned before its queries and transactions have ended: await each of them";
    throw new ParticipantError(this.name, reason);
  }

  /**
   * Is called when the work has thrown. If a rollback has undone a write that the application expects to stay, such as
   * the record of a failed attempt, the application's own error would hide that loss.
   * @throws ParticipantError about the lost write, with `cause` as its cause
   */
  checkLoss(cause: unknown): void {
    if (!this.hasLostWrite || this.error === undefined || this.error === cause) return;
    throw (this.reported = Object.assign(this.error, { cause }));
  }

  /**
   * Creates a savepoint in the database. This is put off until the transaction's first statement, because only then are
   * its isolation level and access mode known.
   */
  private async start(savepoint: Savepoint): Promise<Unit> {
    const { modes, settings } = savepoint;
    const { execute } = this.options;
    const unit = await this.newUnit(modes.level ?? settings.level, false);
    await settings.apply(this.applied, execute);
    await execute(`${this.takeRelease()}${TRANSACTION}`);
    savepoint.unit = unit;
    await this.restrict(savepoint);
    return unit;
  }

  /**
   * Begins a unit, which is a transaction of the application or a single statement (see isolation.ts). If the branch
   * has only read so far, it can begin again to give the unit its own isolation level and a new snapshot.
   */
  private async newUnit(level: Level | undefined, isSingle: boolean): Promise<Unit> {
    const { isolation, options } = this;
    if (options.isSerializable) return { level: "SERIALIZABLE", isSingle, reads: 0 };
    const defaultLevel = this.defaultLevel ?? (await this.learnDefaultLevel());
    const unit = { level: level ?? defaultLevel, isSingle, reads: 0 };
    if (!isolation.isClean || this.open?.unit !== undefined) return unit;
    const wanted = isolation.levelFor(unit);
    if (options.hasBegun() && isolation.needsRenewal(unit, isolation.level ?? defaultLevel)) {
      // A `SELECT` may have called a function that writes. Only the database can tell.
      isolation.isClean = await options.renew(wanted);
      if (!isolation.isClean) return unit;
      this.unreleased = undefined;
      this.applied.clear();
    }
    isolation.level = wanted === defaultLevel ? undefined : wanted;
    isolation.forget();
    return unit;
  }

  /**
   * Finds the database's default isolation level. Then tells `isolation` about the statements that the application has
   * already sent without a pool.
   */
  private async learnDefaultLevel(): Promise<Level> {
    const { database, direct, execute } = this.options;
    const { isolation, type } = this;
    database.defaultLevel ??= levelIn(Object.values((await execute(DEFAULT_LEVEL[type]))[0]!).join())!;
    const level = (this.defaultLevel = database.defaultLevel);
    for (const sql of direct) {
      const statement = classify(type, sql);
      if (statement.type === "modes") isolation.level = statement.modes.level ?? isolation.level;
      const current = isolation.level ?? level;
      if (this.directUnit?.level !== current) {
        this.directUnit = { level: current, isSingle: false, reads: 0 };
      }
      isolation.admit(this.directUnit, effectsOf(sql), current);
      isolation.isClean = false;
    }
    return level;
  }

  /** @throws Restart or ParticipantError if the branch cannot give the statement the isolation that its unit asks for */
  private admit(unit: Unit, effects: Effects): void {
    const { isolation, options } = this;
    if (options.isSerializable) return;
    const conflict = isolation.admit(unit, effects, isolation.level ?? this.defaultLevel!);
    if (conflict === undefined) return;
    if (conflict.type === "refuse") throw this.fail(`${conflict.reason}: ${ONE_SNAPSHOT}`);
    options.needs.levels.set(this.name, conflict.level);
    const reason = `the work runs again at the isolation level ${conflict.level}`;
    throw (this.error = new Restart(this.name, reason));
  }

  /** Makes a savepoint in PostgreSQL read-only if its modes ask for that. The restriction ends with the savepoint. */
  private async restrict({ modes }: Savepoint): Promise<void> {
    if (modes.isReadOnly !== true || this.type === "mariadb") return;
    await this.options.execute(`${this.takeRelease()}SET TRANSACTION READ ONLY`);
  }

  private async sendInBranch<Result>(sql: string, send: () => Promise<Result>): Promise<Result> {
    const { open } = this;
    // The application rolls back to a savepoint of its own.
    if (ROLLS_BACK.test(sql)) {
      if (open?.isShared === true) throw this.overlap(open);
      this.applied.clear();
    }
    if (this.unreleased !== undefined) await this.options.execute(this.takeRelease());
    try {
      return await send();
    } catch (error) {
      if (open !== undefined) open.hasFailed = true;
      throw error;
    }
  }

  /** Sends a single query that changes local settings, and undoes them as the end of its own transaction would. */
  private async sendWithLocals<Result>(names: readonly string[], send: () => Promise<Result>): Promise<Result> {
    const locals = new LocalSettings();
    await locals.add(names, this.options.execute);
    const result = await send();
    this.applied.clear();
    await this.options.execute(locals.resets.join("; "));
    return result;
  }

  /** Ends a savepoint and keeps its changes. Usually that needs no round trip. */
  private async release({ hasFailed, modes, locals }: Savepoint): Promise<void> {
    const isPostgres = this.type === "postgres";
    // MariaDB needs no release, because the next savepoint of the same name replaces this one.
    this.unreleased = isPostgres ? TRANSACTION : undefined;
    // After a failure, only the answer to `RELEASE` tells whether the transaction is still intact.
    if (!hasFailed && locals.isEmpty && !(isPostgres && modes.isReadOnly)) return;
    this.unreleased = undefined;
    if (!locals.isEmpty) this.applied.clear();
    await this.options.execute([`RELEASE ${TRANSACTION}`, ...locals.resets].join("; "));
  }

  private async undo(savepoint: Savepoint): Promise<void> {
    this.open = undefined;
    if (savepoint.unit === undefined) return;
    this.applied.clear();
    try {
      if (savepoint.isShared) throw this.overlap(savepoint);
      await this.options.execute(`ROLLBACK TO ${TRANSACTION}`);
      if (this.type === "postgres") this.unreleased = TRANSACTION;
    } catch (error) {
      // The cast is safe because drivers and branches throw only `Error` objects.
      this.error ??= error as Error;
    }
  }

  /** Returns the SQL that releases the last finished savepoint, or "" if there is none. The caller must send it. */
  private takeRelease(): string {
    const statement = this.unreleased === undefined ? "" : `RELEASE ${this.unreleased};`;
    this.unreleased = undefined;
    return statement;
  }

  /**
   * Fails the attempt because a shared savepoint was rolled back. The statements may have overlapped only by chance, so
   * the work gets one more attempt, in which they wait longer.
   */
  private overlap(savepoint: Savepoint): Error {
    const { needs } = this.options;
    this.hasLostWrite ||= savepoint.hasForeignWrite && this.error === undefined;
    this.error ??= new (needs.isPatient ? ParticipantError : Restart)(this.name, OVERLAP);
    needs.isPatient = true;
    return this.error;
  }

  private fail(reason: string): Error {
    return (this.error ??= new ParticipantError(this.name, reason));
  }

  private inTurnOf<Result>(owner: Savepoint, action: () => Promise<Result>): Promise<Result> {
    return this.inTurn(
      (open) => (open === owner ? "now" : "late"),
      () => {
        if (this.open === owner) return action();
        throw new ParticipantError(this.name, "the transaction of this query has failed to begin");
      },
    );
  }

  /** Takes a turn for a statement that belongs to no savepoint. */
  private inForeignTurn<Result>(sql: string, effects: Effects, action: () => Promise<Result>): Promise<Result> {
    const seesWritesOf = ({ written }: Savepoint): boolean =>
      effects.written === undefined &&
      written.size > 0 &&
      (sql.toLowerCase().match(/[\w$]+/g) ?? []).some((word) => written.has(word));
    const urgency = (open: Savepoint): Urgency => {
      if (seesWritesOf(open) || !open.locals.isEmpty) return "late";
      return open.isShared ? "now" : this.options.needs.isPatient ? "late" : "soon";
    };
    return this.inTurn(urgency, () => {
      const { open } = this;
      if (open?.unit !== undefined) {
        if (seesWritesOf(open)) throw this.fail(UNCOMMITTED);
        if (!open.locals.isEmpty) throw this.fail(FOREIGN_SETTINGS);
        open.isShared = true;
        open.hasForeignWrite ||= effects.written !== undefined;
      }
      return action();
    });
  }

  /** @param urgency - How soon the action may run while the given savepoint is open. */
  private inTurn<Result>(urgency: (open: Savepoint) => Urgency, action: () => Promise<Result>): Promise<Result> {
    return this.turns.take(
      () => (this.open === undefined || this.error !== undefined ? "now" : urgency(this.open)),
      async () => {
        try {
          if (this.error !== undefined) throw this.error;
          return await action();
        } catch (error) {
          if (error === this.error) this.reported = this.error;
          throw error;
        }
      },
    );
  }
}
