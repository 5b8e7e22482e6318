/**
 * The simulated host `postgres`, which keeps a real server in lock step with virtual time.
 *
 * When a client's bytes arrive, virtual time stands still until each backend has either answered or waits for a lock.
 * So statements reach the server in the order that the seed decides, and take no virtual time. Only the waits for locks
 * do. The server's timers cannot end such a wait, because they run in real time, so we cancel the statement ourselves
 * when it is in a deadlock or its timeout has passed, and give the client the server's usual error.
 *
 * If a commit wakes several statements that wait for one row, they race inside the server, and the seed does not decide
 * who wins. The order of the lock's queue does not help, because the waiters leave that queue to find the row's new
 * version.
 */

import { setImmediate } from "node:timers/promises";

import type pg from "pg";

import { AppHost } from "../app-host.ts";
import { type AppProcess, currentProcess, outside } from "../app-process.ts";
import type { SimulatedPostgres } from "../interfaces.ts";
import type { ConnectionEnd } from "../tcp.ts";
import type { World } from "../world.ts";
import type { Database } from "./database.ts";
import { Session } from "./session.ts";
import { withVirtualTime } from "./time-keywords.ts";
import { errorMessage } from "./wire.ts";

/** For each waiting backend, the process ids of those that it waits for. */
type Blockers = ReadonlyMap<number, readonly number[]>;

const HOST = "postgres";
const PORT = 5432;
/** A statement that computes or sleeps for this long, in real time, fails the run. */
const STATEMENT_MS = 60_000;
/** A query of the test tries again and again to get a lock. The pauses double up to this much virtual time. */
const LONGEST_RETRY_MS = 5000;
const LOCK_NOT_AVAILABLE = "55P03";
/**
 * Undoes what a query of the test has done to its session, which later runs use too. `DISCARD ALL` would also drop our
 * own prepared statements.
 */
const RESET_SESSION =
  "RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL; CLOSE ALL; DISCARD TEMP; SELECT pg_advisory_unlock_all()";

const BLOCKERS = `
  SELECT pid, pg_blocking_pids(pid) || pg_safe_snapshot_blocking_pids(pid) AS blockers FROM unnest($1::int[]) pid`;
/** Like `BLOCKERS`, but lists only the backends that hold a lock, and not those that are merely ahead in its queue. */
const HOLDERS = `
  WITH locks AS (SELECT pid, granted,
    (locktype, database, relation, page, tuple, virtualxid, transactionid, classid, objid, objsubid)::text AS target FROM pg_locks)
  SELECT waiter.pid, array_agg(holder.pid) AS blockers FROM locks waiter JOIN locks holder USING (target)
  WHERE waiter.pid = ANY($1) AND NOT waiter.granted AND holder.granted AND holder.pid = ANY(pg_blocking_pids(waiter.pid))
  GROUP BY 1`;

export function startPostgres(world: World, database: Database): SimulatedPostgres {
  const host = outside(() => new PostgresHost(world, database));
  return {
    url: `postgres://postgres@${HOST}:${PORT}/postgres`,
    // The type of the rows is the user's own claim, as with `JSON.parse`.
    query: (sql, values = []) => host.query(sql, values) as Promise<never>,
  };
}

class PostgresHost {
  private readonly world: World;
  private readonly database: Database;
  private readonly process: AppProcess;
  private readonly sessions = new Set<Session>();
  /** The sessions that wait for a lock, in the order in which they began to. */
  private readonly waiting = new Set<Session>();
  /** For each session whose timeout is running, the function that cancels the timer. */
  private readonly timers = new Map<Session, () => void>();
  /** How many connections each host has opened. */
  private readonly counts = new Map<string, number>();
  private lastWork: Promise<unknown> = Promise.resolve();

  constructor(world: World, database: Database) {
    this.world = world;
    this.database = database;
    const host = new AppHost(world, { name: HOST, index: 0, isReliable: true, main: () => {} });
    // A run fails if the test returns in the step in which it has added a host, because it has then forgotten an
    // `await`. The test has not added this host, so we exempt the host from that check.
    host.addedAtStep = -1;
    this.process = host.process;
    this.process.tcp.listen(PORT, { accept: (end) => this.accept(end), logsTraffic: true });
  }

  /** Runs a query of the test. It must not wait for a lock in real time, because the lock's holder could not go on. */
  async query(sql: string, values: readonly unknown[]): Promise<unknown[]> {
    const caller = currentProcess();
    if (caller?.world !== this.world) throw new TypeError("postgres.query works only during its run");
    const { monitor, clock } = this.database;
    const attempt = async (): Promise<pg.QueryResult> => {
      await monitor.query("BEGIN; SET LOCAL lock_timeout = 1");
      try {
        return await monitor.query(clock ? withVirtualTime(sql) : sql, [...values]);
      } finally {
        await monitor.query(`COMMIT; ${RESET_SESSION}`);
      }
    };
    for (let pauseMs = 10; ; pauseMs = Math.min(2 * pauseMs, LONGEST_RETRY_MS)) {
      let outcome!: PromiseSettledResult<pg.QueryResult>;
      if (caller.isAlive) this.inLockStep(async () => ([outcome] = await Promise.allSettled([attempt()])));
      await new Promise<void>((resolve) => void caller.after(0, resolve));
      if (outcome.status === "fulfilled") return [outcome.value].flat().at(-1)!.rows;
      if ((outcome.reason as pg.DatabaseError).code !== LOCK_NOT_AVAILABLE) throw outcome.reason;
      await new Promise<void>((resolve) => void caller.after(pauseMs, resolve));
    }
  }

  private accept(end: ConnectionEnd): void {
    const { host } = end.peer;
    this.counts.set(host, (this.counts.get(host) ?? 0) + 1);
    const session = new Session(this.world, this.database, end, `${host}#${this.counts.get(host)}`);
    this.sessions.add(session);
    const abandon = (): void => this.inLockStep(() => (session.isAbandoned = true));
    const receive = async (bytes: Buffer): Promise<void> => {
      await session.receive(bytes);
      if (session.cancels !== undefined) await this.cancel(session.cancels);
    };
    end.handler = { onData: (bytes) => this.inLockStep(() => receive(bytes)), onEnd: abandon, onError: abandon };
  }

  private async cancel(pid: number): Promise<void> {
    const session = [...this.sessions].find(({ backend }) => backend?.pid === pid);
    if (session !== undefined && this.waiting.has(session))
      await session.cancel("57014", "canceling statement due to user request");
  }

  /** Stops virtual time until some real work, and all that it causes in the server, has ended. */
  private inLockStep(work: () => unknown): void {
    const { clock } = this.database;
    const { now } = this.world;
    outside(() => {
      this.lastWork = this.lastWork
        .then(() => clock?.set(now))
        .then(work)
        .then(() => this.settle())
        .catch((error: unknown) => this.process.fail(error));
      this.world.waitFor(this.lastWork);
    });
  }

  private async settle(): Promise<void> {
    const blockers = await this.untilQuiet();
    // The statement that has released a lock comes before those that waited for it.
    for (const session of [...[...this.sessions].filter((each) => !this.waiting.has(each)), ...this.waiting]) {
      if (await session.flush()) {
        this.waiting.delete(session);
        this.startIdleTimeout(session);
      }
      if (session.backend?.isBusy === true && !this.waiting.has(session)) this.beginWait(session, blockers);
    }
    if (await this.unblock(blockers)) await this.settle();
  }

  /**
   * Frees some locks, by closing a session that has ended or by breaking a deadlock. Returns false if neither is
   * needed.
   */
  private async unblock(blockers: Blockers): Promise<boolean> {
    const ended = [...this.sessions].find(({ isOver }) => isOver);
    if (ended !== undefined) await this.close(ended);
    else if (this.victimOf(blockers) === undefined) return false;
    else {
      // If a cycle exists only because of the order in a lock's queue, PostgreSQL reorders that queue after a real
      // second, and aborts nobody. So we choose a victim only from a cycle among the locks' holders.
      const victim = this.victimOf(await this.blockers("holders", [...blockers.keys()]));
      await victim?.cancel("40P01", "deadlock detected");
    }
    return true;
  }

  /** Waits until each backend has answered or waits for a lock. */
  private async untilQuiet(): Promise<Blockers> {
    const startMs = performance.now();
    for (let before = ""; performance.now() - startMs < STATEMENT_MS;) {
      const busy = [...this.sessions].filter(({ backend }) => backend?.isBusy);
      if (busy.length === 0) return new Map();
      // Most statements answer at once, so we ask about locks only when one has not.
      const running = busy.find((session) => !this.waiting.has(session));
      if (running !== undefined && (await endsSoon(running.backend!.answered()))) continue;
      const blockers = await this.blockers(
        "blockers",
        busy.map(({ backend }) => backend!.pid),
      );
      // PostgreSQL inspects the backends one after the other, so its answer is no consistent snapshot. If several
      // backends are busy, we trust an answer only when we get it twice in a row.
      const answer = JSON.stringify([...blockers]);
      const isQuiet = [...blockers.values()].every((pids) => pids.length > 0);
      // What a backend sent before it began to wait may still be unread in its socket. Node reads it before an
      // immediate.
      if (isQuiet && (busy.length === 1 || answer === before)) return setImmediate(blockers);
      before = answer;
    }
    throw new Error(
      `PostgreSQL has not answered a statement within ${STATEMENT_MS} ms of real time. Virtual time stands still while a statement runs, so a function that loops with pg_sleep until the clock has moved, such as a long poll, never returns.`,
    );
  }

  private async blockers(name: "blockers" | "holders", pids: readonly number[]): Promise<Blockers> {
    const query = { name, text: name === "blockers" ? BLOCKERS : HOLDERS, values: [pids] };
    const { rows } = await this.database.monitor.query<{ pid: number; blockers: number[] }>(query);
    // Ignore blockers outside the simulation, such as autovacuum, because they release their locks in real time. The
    // pid 0 stands for a prepared transaction, which belongs to the simulation.
    const isOurs = (pid: number): boolean =>
      pid === 0 || [...this.sessions].some(({ backend }) => backend?.pid === pid);
    return new Map(rows.map(({ pid, blockers }) => [pid, blockers.filter(isOurs)]));
  }

  /** Returns the session in a deadlock that has waited longest, which is the one that PostgreSQL usually aborts. */
  private victimOf(blockers: Blockers): Session | undefined {
    return [...this.waiting].find(({ backend }) => {
      const reached = new Set(blockers.get(backend!.pid));
      for (const pid of reached) for (const next of blockers.get(pid) ?? []) reached.add(next);
      return reached.has(backend!.pid);
    });
  }

  private beginWait(session: Session, blockers: Blockers): void {
    this.waiting.add(session);
    const pids = blockers.get(session.backend!.pid) ?? [];
    const holders = [...this.sessions].filter(({ backend }) => backend !== undefined && pids.includes(backend.pid));
    session.log?.onWait(holders.map(({ name }) => name).join(" and ") || "a prepared transaction");
    const { lockMs, statementMs } = session.timeouts!;
    if (lockMs > 0 && (statementMs === 0 || lockMs < statementMs))
      this.setTimer(session, lockMs, () =>
        session.cancel(LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout"),
      );
    else
      this.setTimer(session, statementMs, () =>
        session.cancel("57014", "canceling statement due to statement timeout"),
      );
  }

  private startIdleTimeout(session: Session): void {
    this.setTimer(session, session.backend!.status === "I" ? 0 : session.timeouts!.idleInTransactionMs, () => {
      const text = "terminating connection due to idle-in-transaction timeout";
      this.world.note(HOST, `${session.name}: ${text}`);
      session.end.write(errorMessage("FATAL", "25P03", text));
      session.isAbandoned = true;
    });
  }

  /** Replaces a session's timer. Zero means no timer, as in PostgreSQL's settings. */
  private setTimer(session: Session, ms: number, expire: () => unknown): void {
    this.timers.get(session)?.();
    if (ms > 0)
      this.timers.set(
        session,
        this.process.after(ms, () => this.inLockStep(expire)),
      );
  }

  private async close(session: Session): Promise<void> {
    const { backend, name } = session;
    session.isAbandoned = true;
    session.end.close();
    this.timers.get(session)?.();
    for (const each of [this.sessions, this.waiting, this.timers]) each.delete(session);
    if (backend === undefined) return;
    if (backend.status !== "I") this.world.note(HOST, `${name}: is closed, so its transaction rolls back`);
    await this.database.release(backend);
  }
}

/** Resolves to whether a promise has resolved within about a real millisecond. */
function endsSoon(promise: Promise<void>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, 1, false);
    void promise.then(() => (clearTimeout(timer), resolve(true)));
  });
}
