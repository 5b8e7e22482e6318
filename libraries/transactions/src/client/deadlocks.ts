/**
 * Finds deadlocks across databases, also between processes, and fails one run of each.
 *
 * Each database shows which of its sessions wait for which. It does not know that an idle session belongs to a run that
 * is waiting elsewhere. So a run that has been waiting for a while leaves a _note_ on its idle sessions, which says
 * where. Any process can read the notes and the waits, and join them into one graph (see wait-graph.ts). Each process
 * fails only its own runs. Nothing is sent while no run is slow.
 *
 * The databases are not read at the same instant, so one reading may show a cycle that has never existed. A real
 * deadlock stays, so only the edges of two successive readings count.
 */

import { detached } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

import type { DatabaseBranch, LockWaits, WaitReader } from "../participants/database-branch.ts";
import { ActiveList } from "../active-list.ts";
import { within } from "../time.ts";
import { Deadlock } from "./aborted.ts";
import { type Edge, WaitGraph } from "./wait-graph.ts";

const INTERVAL_MS = 200;
/** A reading of the wait graph skips any database that takes longer than this to answer. */
const READ_MS = 3000;

/** An attempt that uses several databases. */
export interface Watched {
  /** The branches whose statements have been running for suspiciously long. */
  readonly slow: readonly DatabaseBranch[];
  /** The branches that may hold locks, and can take a statement of ours right now. */
  readonly idle: readonly DatabaseBranch[];
  readonly interrupt: (reason: unknown) => void;
}

export interface Databases {
  readonly names: readonly string[];
  /** Returns the id by which all processes know a database, once it has been checked. */
  ledgerOf(name: string): string | undefined;
  readerOf(name: string): Promise<WaitReader | undefined>;
}

/** A slow branch, with its name in the graph. */
interface Suspect {
  readonly attempt: Watched;
  readonly branch: DatabaseBranch;
  readonly session: string;
}

export class DeadlockDetector {
  private readonly databases: Databases;
  private readonly logger: Log;
  private readonly attempts = new ActiveList<Watched>();
  /** The databases with an unanswered query. They get no further query until they have answered. */
  private readonly busy = new Set<string>();
  private readonly warned = new Set<string>();
  private previous = new WaitGraph();
  private isDetecting = false;

  constructor(databases: Databases, logger: Log) {
    this.databases = databases;
    this.logger = logger;
  }

  /** Watches an attempt until the returned function is called. */
  watch(attempt: Watched): () => void {
    if (!this.isDetecting) detached(() => this.scheduleDetection());
    return this.attempts.add(attempt);
  }

  private scheduleDetection(): void {
    this.isDetecting = true;
    const goOn = (): void => {
      this.isDetecting = false;
      if (this.attempts.values.length > 0) this.scheduleDetection();
    };
    setTimeout(() => void this.detect().then(goOn, goOn), INTERVAL_MS).unref();
  }

  private async detect(): Promise<void> {
    const suspects = await this.suspects();
    if (suspects.length === 0) return void (this.previous = new WaitGraph());
    const { graph, hidden } = await this.read(suspects);
    const confirmed = graph.intersect(this.previous);
    this.previous = graph;
    const victims = confirmed.victims();
    for (const { attempt, branch, session } of suspects) {
      if (!attempt.slow.includes(branch)) continue;
      const fail = () => attempt.interrupt(new Deadlock(branch.participant));
      if (victims.has(session)) fail();
      else if (hidden.length > 0) this.showToServers(attempt, confirmed.awaitedBy(session), hidden, fail);
    }
  }

  private async suspects(): Promise<readonly Suspect[]> {
    const slow = this.attempts.values.flatMap((attempt) => attempt.slow.map((branch) => ({ attempt, branch })));
    const named = slow.map(async ({ attempt, branch }) => {
      const id = await within(performance.now() + READ_MS, branch.session()).catch(() => undefined);
      return id === undefined ? [] : [{ attempt, branch, session: this.nameOf(branch.participant, id) }];
    });
    return (await Promise.all(named)).flat();
  }

  /** Reads who waits for whom. Suspects that are waiting for a lock first write their notes, so the graph has them. */
  private async read(suspects: readonly Suspect[]): Promise<{ graph: WaitGraph; hidden: readonly Edge[] }> {
    const all = await this.askAll(async (name, reader) => [this.named(name, await reader.lockWaits())]);
    const [locks, hidden] = [all.flatMap((each) => each.locks), all.flatMap((each) => each.hidden)];
    const waiting = new Set([...locks.map(([from]) => from), ...hidden.map(([name, id]) => this.nameOf(name, id))]);
    if (waiting.size === 0) return { graph: new WaitGraph(), hidden };
    const blocked = suspects.filter(({ session }) => waiting.has(session));
    const noted = blocked.flatMap(({ attempt }) => {
      const sessions = blocked.filter((each) => each.attempt === attempt).map(({ session }) => session);
      return attempt.idle.map((idle) => idle.note(sessions.map((session) => this.noteOf(idle.participant, session))));
    });
    await within(performance.now() + READ_MS, Promise.allSettled(noted)).catch(() => {});
    const notes = await this.askAll(async (name, reader) => {
      const sessions = new Map([...waiting].map((session) => [this.noteOf(name, session), session]));
      const held = await reader.holdersOf([...sessions.keys()]);
      return held.map(([id, note]): Edge => [this.nameOf(name, id), sessions.get(note)!]);
    });
    return { graph: new WaitGraph(locks, notes), hidden };
  }

  /**
   * Handles the waits whose causes a server does not show, such as those behind a migration in MariaDB. If the attempt
   * waits for such a session, its idle branch on that server briefly does so too. The server then sees the whole cycle,
   * if there is one, and chooses the victim.
   * @param hidden - Pairs of a database's name and a session's id.
   */
  private showToServers(
    attempt: Watched,
    awaited: ReadonlySet<string>,
    hidden: readonly Edge[],
    fail: () => void,
  ): void {
    for (const idle of attempt.idle) {
      const ids = hidden.filter(([name, id]) => name === idle.participant && awaited.has(this.nameOf(name, id)));
      if (ids.length > 0) void idle.waitFor?.(ids.map(([, id]) => id)).then((isVictim) => isVictim && fail());
    }
  }

  private named(name: string, { locks, hidden, obstacle }: LockWaits): Record<"locks" | "hidden", readonly Edge[]> {
    if (obstacle !== undefined && !this.warned.has(name)) {
      this.warned.add(name);
      this.logger.warn(
        { participant: name },
        `${name}: a deadlock across databases lasts until timeoutMs, because ${obstacle}`,
      );
    }
    return {
      locks: locks.map(([from, to]) => [this.nameOf(name, from), this.nameOf(name, to)]),
      hidden: hidden.map((id) => [name, id]),
    };
  }

  /** A database that fails or hangs adds nothing. That can hide a deadlock, but cannot invent one. */
  private async askAll<T>(ask: (name: string, reader: WaitReader) => Promise<readonly T[]>): Promise<readonly T[]> {
    const answers = this.databases.names
      .filter((name) => !this.busy.has(name))
      .map((name) => {
        this.busy.add(name);
        const answer = this.databases.readerOf(name).then((reader) => (reader ? ask(name, reader) : []));
        return within(
          performance.now() + READ_MS,
          answer.finally(() => this.busy.delete(name)),
        ).catch(() => []);
      });
    return (await Promise.all(answers)).flat();
  }

  private nameOf(database: string, id: string): string {
    return `${this.databases.ledgerOf(database)}:${id}`;
  }

  /**
   * A note names its own database too, because one server may hold several. Other versions of Quorate look for exactly
   * this text and never parse one. So a later form only has to differ, as `quorate2 …` would, and is then invisible to
   * this version.
   */
  private noteOf(database: string, session: string): string {
    return `quorate ${this.databases.ledgerOf(database)} waits at ${session};`;
  }
}
