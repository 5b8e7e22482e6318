/**
 * The workload of a simulated run: its transactions, the faults of its databases, and the checks that must pass once
 * the faults have ended.
 */

import type { TxId } from "@quorate/commit";
import { branchId, mayBeForgotten, parseTxId, start, type Task, txIdOf } from "@quorate/commit/ledger";
import type { Random } from "@quorate/kernel";
import type { RunView, Settings, Workload } from "@quorate/lab";

import { codeWith } from "./bugs.ts";
import { Checker } from "./checker.ts";
import { type Plan, SimulatedClient } from "./client.ts";
import { ModelDatabase } from "./database.ts";
import type { InstanceVocabulary, Models, SimulatedInstance } from "./instance.ts";
import { LockHolders } from "./lock-holders.ts";
import { DATABASES, ledgerOf, ORIGIN_MS, type Run, World } from "./world.ts";

/**
 * The duration of the fault that suspends all machines. It is longer than the day for which decisions and marker rows
 * are kept.
 */
const SUSPENSION_MS = 25 * 3_600_000;
const FOREIGN = ledgerOf("foreign");

export class TransactionWorkload implements Workload<InstanceVocabulary, SimulatedInstance> {
  readonly models: Models;
  readonly view: RunView<InstanceVocabulary, SimulatedInstance>;
  private readonly run: Run;
  private readonly world: World;
  private readonly checker: Checker;
  private readonly pauseMs: number;
  /** The names of the transactions whose outcomes clients can ask for. */
  private readonly names: TxId[] = [];
  private readonly clients: SimulatedClient[] = [];
  private readonly lockHolders: LockHolders;
  private nextMs = 0;
  /** Whether a transaction has committed after the faults. */
  private hasServed = false;

  constructor(view: TransactionWorkload["view"], settings: Settings, bug: string | undefined) {
    const run: Run = {
      get now() {
        return view.now;
      },
      after: (ms, task) => view.after(ms, task),
      mark: (name) => view.mark(name),
      violated: (invariant, text) => view.settle({ type: "broken", broken: { invariant, text } }),
    };
    const [world, checker] = [new World(run), new Checker(run)];
    const databases = new Map(DATABASES.map((name) => [name, new ModelDatabase(name, world, checker)]));
    this.view = view;
    this.run = run;
    this.world = world;
    this.checker = checker;
    this.pauseMs = settings["pauseMs"]!;
    this.models = { world, checker, databases, code: codeWith(bug) };
    this.lockHolders = new LockHolders(this.models);
  }

  ask(op: number, random: Random): undefined {
    const { run, world } = this;
    if (this.hasServed || (world.hasFaults && run.now < this.nextMs)) return;
    this.nextMs = run.now + (random.chance(1, 3) ? 0 : random.below(this.pauseMs));
    world.random = random;
    if (world.fault(5)) run.after(random.below(40), () => this.injectFaults());
    if (world.fault(4) && this.names.length > 0) this.inquire(op);
    const plan = this.plan(op);
    start(this.transact(plan));
    if (world.fault(3)) this.takeLocks(plan.decidedBy);
  }

  /** The checker reports its violations by itself, so there is nothing to check after a step. */
  stepped(): undefined {}

  answered(): never {
    throw new Error("an instance answers no requests");
  }

  missing(): string | undefined {
    this.world.hasFaults = false;
    if (!this.hasServed) return "no transaction has committed";
    if (!this.clients.every(({ hasEnded }) => hasEnded)) return "a client has not ended";
    const open = this.openBranch();
    if (open !== undefined) return open;
    for (const { tx, participant } of this.checker.missingBranches()) {
      this.run.violated("atomic-commitment", `${tx} has committed, but not at ${participant}`);
    }
    return undefined;
  }

  private get nowMs(): number {
    return ORIGIN_MS + this.world.timeMs;
  }

  private plan(op: number): Plan {
    const { world, nowMs } = this;
    const timeoutMs = world.pick([100, 1000, 2000]);
    const errorMs = world.fault(8) ? world.pick([-world.suspendedMs, -3000, 3000, 600_000]) : 0;
    const decidedBy = world.pick(DATABASES);
    const participants = world.fault(3) ? [world.pick(DATABASES)] : DATABASES;
    const id = txIdOf({ ledger: ledgerOf(decidedBy), deadlineMs: nowMs + timeoutMs + errorMs }, String(op));
    this.names.push(branchId(id, decidedBy));
    return { id, timeoutMs, participants, decidedBy };
  }

  /**
   * Leaves behind a prepared branch of another application in the database `stock`. That application shares `stock`
   * with ours, but has stored its commit decision in its own `orders` database.
   */
  private leaveForeignBranch(op: number): void {
    const { checker, nowMs: deadlineMs } = this;
    const tx = branchId(txIdOf({ ledger: FOREIGN, deadlineMs }, `x${op}`), "orders");
    checker.begun(tx, []);
    checker.ended(tx, "committed", "another application");
    this.models.databases.get("stock")!.rows.write([tx], "prepared");
  }

  private *transact(plan: Plan): Task<void> {
    const { hasFaults } = this.world;
    const client = this.newClient();
    this.clients.push(client);
    if (!(yield* client.transact(plan))) return;
    this.view.settle({ type: "served" });
    this.hasServed ||= !hasFaults;
  }

  /** Starts a few runs that take a lock while a transaction is committing, to check that they see all its writes. */
  private takeLocks(name: string): void {
    const { databases } = this.models;
    const [locked, read] = [databases.get(name)!, databases.get(DATABASES.find((other) => other !== name)!)!];
    for (let count = 0; count < 3; count++)
      this.run.after(this.world.random.below(50), () => void start(this.lockHolders.lockAndRead(locked, read)));
  }

  private inquire(op: number): void {
    const { world, names } = this;
    if (world.fault(10)) return this.leaveForeignBranch(op);
    const tx = world.pick(world.fault(2) ? names : names.slice(-2));
    start(this.newClient().inquire(tx, world.pick(["outcome", "abort", "show"])));
  }

  private newClient(): SimulatedClient {
    return new SimulatedClient(this.models);
  }

  private injectFaults(): void {
    const { run, world } = this;
    const databases = [...this.models.databases.values()];
    const database = world.pick(databases);
    const someMs = (): number => world.random.below(world.pick([100, 3000]));
    if (world.suspendedMs === 0 && world.fault(8)) {
      world.suspendedMs = SUSPENSION_MS;
      // Crash the databases too, because no session survives a suspension of a day.
      for (const each of databases) each.crash(someMs());
    } else if (world.fault(10)) database.forbidden ??= database.prepared[0];
    else if (world.fault(2)) database.crash(someMs());
    else {
      // The standby falls behind. The primary may restart meanwhile, and may fail before the standby has caught up.
      const stallMs = 1 + world.random.below(3000);
      database.rows.stalledUntilMs = run.now + stallMs;
      if (world.fault(2)) run.after(world.random.below(500), () => database.crash(0));
      run.after(stallMs - 1, () => {
        if (!world.hasFaults || world.fault(3)) return;
        database.crash(someMs());
        database.rows.failOver();
      });
    }
  }

  /**
   * Describes a branch that has not ended yet, or returns undefined if all have ended. The guide lists some cases in
   * which recovery cannot end a branch. In those, this method acts as the operator and ends the branch by hand.
   */
  private openBranch(): string | undefined {
    const databases = [...this.models.databases.values()];
    if (!databases.every(({ rows }) => rows.isReplicated)) return "a standby is behind";
    const open: string[] = [];
    for (const participant of databases) {
      for (const tx of participant.prepared) {
        if (databases.some(({ forbidden }) => forbidden === tx)) continue;
        open.push(`${tx} is prepared at ${participant.name}`);
        const outcome = this.checker.get(tx).first?.outcome ?? "aborted";
        // A failover can turn a branch that had ended back into a prepared one. Its commit decision may be gone by
        // then, because decisions are removed once all their branches have ended.
        const hasReturned = participant.ended.has(tx);
        const isForgotten = (outcome === "aborted" || hasReturned) && mayBeForgotten(tx, this.nowMs);
        if (isForgotten || parseTxId(tx)!.ledger === FOREIGN) participant.settle(tx, outcome);
      }
    }
    if (open.length > 0) return open[0];
    const blocked = databases.filter(({ forbidden }) => forbidden !== undefined);
    for (const database of blocked) database.forbidden = undefined;
    return blocked.length === 0 ? undefined : "recovery has lacked a privilege until now";
  }
}
