/**
 * A model of a database with its driver. It has branches and marker rows, but no data of the application and no locks.
 */

import type { Outcome, TxId } from "@quorate/commit";
import {
  Future,
  parseBranchId,
  type Reply,
  type Resource,
  type ResourceBranch,
  start,
  type Task,
  wait,
} from "@quorate/commit/ledger";

import type { Checker } from "./checker.ts";
import { ReplicatedRows, type Row } from "./replicated-rows.ts";
import { type Deliver, Fault, LOST, refusal, type World } from "./world.ts";

const REFUSED = new Fault("the database refuses");

export class ModelDatabase {
  readonly name: string;
  readonly rows: ReplicatedRows;
  /** A prepared branch that recovery is not allowed to end, as if it belonged to another database user. */
  forbidden: TxId | undefined;
  /** The branches that were ever committed or rolled back. After a failover, some of them may be prepared again. */
  readonly ended: Set<TxId> = new Set();
  /** Number of crashes so far. Requests from a session that began before the last crash fail. */
  crashes = 0;
  private readonly world: World;
  private readonly checker: Checker;
  private downUntilMs = 0;
  /** The transactions whose deciding session holds its claim. A crash ends all sessions. */
  private readonly claims = new Set<TxId>();

  constructor(name: string, world: World, checker: Checker) {
    this.name = name;
    this.world = world;
    this.checker = checker;
    this.rows = new ReplicatedRows(world);
  }

  get prepared(): readonly TxId[] {
    return this.rows.select(({ state }) => state === "prepared");
  }

  /** Whether queries see a transaction's commit. */
  hasCommitted(tx: TxId): boolean {
    return isCommitted(this.rows.visible(tx));
  }

  crash(downMs: number): void {
    this.crashes++;
    this.claims.clear();
    this.downUntilMs = this.world.run.now + downMs;
    this.rows.restart();
  }

  /** Returns the interface through which one process queries the database outside branches. */
  connect(deliver: Deliver): Resource {
    const { rows, world } = this;
    const call = <T>(text: string, execute: () => Reply<T>) => this.call(deliver, this.crashes, text, execute);
    const read = <T>(text: string, query: () => T) => call(text, () => Future.of(query()));
    const older = (ageMs: number, ...states: readonly Row["state"][]) =>
      rows.select(({ state, atMs }) => atMs < world.timeMs - ageMs && states.includes(state));
    return {
      inDoubt: () => read("in doubt", () => this.prepared),
      committed: (txs) => read("committed", () => new Set(txs.filter((tx) => this.hasCommitted(tx)))),
      isRefused: (tx) => read(`refused ${tx}`, () => rows.visible(tx)?.state === "refused"),
      isClaimed: (tx) =>
        read(`claimed ${tx}`, () => {
          if (!this.claims.has(tx) && rows.latest(tx) === undefined) world.run.mark("abandoned");
          return this.claims.has(tx);
        }),
      markers: (ageMs) => read("markers", () => older(ageMs, "follows")),
      forget: (txs, ageMs) => call("forget", () => this.remove([...txs, ...older(ageMs, "decides", "refused")])),
      settle: (tx, outcome) =>
        call(`${outcome} ${tx}`, () => (tx === this.forbidden ? refusal(REFUSED) : this.settle(tx, outcome))),
      decide: (tx) => call(`decide ${tx}`, () => start(this.decide(tx))),
    };
  }

  /** Begins a branch in its own session. Requests in flight are still executed after the branch is abandoned. */
  begin(deliver: Deliver, tx: TxId): ResourceBranch {
    const { crashes, rows, world } = this;
    const call = (execute: () => Reply<void>) => this.call(deliver, crashes, tx, execute);
    const end = (write: () => Reply<void>) =>
      call(() => (rows.latest(tx) !== undefined || world.fault(30) ? refusal(REFUSED) : write()));
    const decide = (markers: readonly string[]): Reply<void> => {
      const names = [tx, ...markers.map((marker) => parseBranchId(marker)!.tx)];
      return rows.write(names, "decides", () => this.checker.committedDurably(tx, this.name));
    };
    let isOpen = true;
    const close = (): void => {
      isOpen = false;
      this.claims.delete(tx);
    };
    // Only the deciding branch has a claim. It loses the claim as soon as it ends, which may be before its commit is
    // visible, so recovery cannot take a missing claim for an abort.
    const closing = (reply: Reply<void>): Reply<void> => {
      close();
      return reply;
    };
    return {
      claim: () => call(() => Future.of(void (isOpen && this.claims.add(tx)))),
      prepare: () => end(() => rows.write([tx], "prepared")),
      commit: (markers) => start(answerToCommit(end(() => closing(decide(markers))))),
      settle: (outcome) => call(() => closing(this.settle(tx, outcome))),
      abandon: close,
    };
  }

  settle(tx: TxId, outcome: Outcome): Reply<void> {
    const { rows, checker, name } = this;
    if (rows.latest(tx)?.state !== "prepared") return Future.of(undefined);
    this.ended.add(tx);
    checker.ended(tx, outcome, name);
    if (outcome === "aborted") return rows.write([tx], undefined);
    return rows.write([tx], "follows", () => checker.committedDurably(tx, name));
  }

  private *decide(tx: TxId): Task<Outcome> {
    const row = this.rows.latest(tx);
    yield* wait(this.rows.write(row === undefined ? [tx] : [], "refused"));
    return isCommitted(row) ? "committed" : "aborted";
  }

  private remove(txs: readonly TxId[]): Reply<void> {
    const markers = txs.filter((tx) => this.rows.latest(tx)?.state !== "prepared");
    if (markers.length === 0) return Future.of(undefined);
    this.world.run.mark("swept");
    return this.rows.write(markers, undefined);
  }

  private call<T>(deliver: Deliver, crashes: number, text: string, execute: () => Reply<T>): Reply<T> {
    const { world } = this;
    return world.call(deliver, `${this.name}: ${text}`, () => {
      const isDown = world.hasFaults && world.run.now < this.downUntilMs;
      return isDown || crashes !== this.crashes ? refusal(LOST) : execute();
    });
  }
}

function isCommitted(row: Row | undefined): boolean {
  return row?.state === "follows" || row?.state === "decides";
}

function* answerToCommit(reply: Reply<void>): Task<"committed" | "unknown"> {
  try {
    yield* wait(reply);
    return "committed";
  } catch (error) {
    if (error === LOST) return "unknown";
    throw error;
  }
}
