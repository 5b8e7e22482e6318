/**
 * The workload of a simulated run: its transactions, the faults of its databases, and the checks that must pass once
 * the faults have ended.
 */

import type { TxId } from "@quorate/commit";
import {
  branchId,
  isOfLedger,
  type Ledger,
  mayBeForgotten,
  parseTxId,
  start,
  type Task,
  txIdOf,
  wait,
} from "@quorate/commit/ledger";
import type { NodeId, Random } from "@quorate/kernel";
import type { GatewayHost, Link, LinkHandler, ServiceWorkload } from "@quorate/simulation";

import { codeWith } from "./bugs.ts";
import { Checker } from "./checker.ts";
import { type Plan, SimulatedClient } from "./client.ts";
import { ModelDatabase } from "./database.ts";
import { ModelKeyspace } from "./keyspace.ts";
import { DATABASES, type Down, ledgerOf, type Run, type Up } from "./messages.ts";
import { type Models, SimulatedNode } from "./node.ts";
import { World } from "./world.ts";

/**
 * The duration of the fault that suspends all machines. It is longer than the day for which decisions and marker rows
 * are kept.
 */
const SUSPENSION_MS = 25 * 3_600_000;
const FOREIGN = ledgerOf("foreign");

export class TransactionWorkload implements ServiceWorkload<Ledger, Up, Down> {
  private readonly run: Run;
  private readonly world: World;
  private readonly checker: Checker;
  private readonly models: Models;
  private readonly isSynchronous: boolean;
  /** The names of the transactions whose outcomes clients can ask for. */
  private readonly names: TxId[] = [];
  private readonly clients: SimulatedClient[] = [];
  /**
   * What the clients know of the cluster. `originMs` is the time that the cluster's clock showed when the simulation
   * began, as computed from the last answer of a node.
   */
  private cluster: { readonly ledger: string; readonly originMs: number } | undefined;
  private nextMs = 0;
  /** Whether the ledger has committed a transaction after the faults. */
  private hasServed = false;

  constructor(run: Run) {
    const [world, checker] = [new World(run), new Checker(run)];
    this.run = run;
    this.world = world;
    this.checker = checker;
    const hasCluster = run.settings["cluster"] === 1;
    this.isSynchronous = !hasCluster || run.settings["asynchronous"] === 0;
    const databases = new Map(
      DATABASES.map((name) => [name, new ModelDatabase(name, world, checker, this.isSynchronous)]),
    );
    this.models = {
      world,
      checker,
      databases,
      keyspace: new ModelKeyspace(world, checker),
      code: codeWith(run.bug),
      hasCluster,
    };
  }

  machine(): Ledger {
    return new this.models.code.Ledger();
  }

  gateway(host: GatewayHost<Ledger>): (link: Link<Down>) => LinkHandler<Up> {
    const node = new SimulatedNode(host, this.models);
    return (link) => node.accept(link);
  }

  operate(op: number, random: Random, node: NodeId): void {
    const { run, world, cluster } = this;
    if (this.hasServed || (world.hasFaults && run.now < this.nextMs)) return;
    this.nextMs = run.now + (random.chance(1, 3) ? 0 : random.below(run.settings["pauseMs"]!));
    world.random = random;
    if (cluster === undefined || random.chance(1, 3)) start(this.describe(node));
    if (cluster === undefined) return void (this.nextMs = run.now + 200);
    if (world.fault(5)) run.after(random.below(40), () => this.disturb());
    if (world.fault(4) && this.names.length > 0) this.inquire(op);
    const nowMs = cluster.originMs + world.timeMs;
    const { hasCluster } = this.models;
    start(this.transact(hasCluster ? this.plan(op, cluster.ledger, nowMs) : this.planWithoutCluster(op, nowMs)));
  }

  missing(core: readonly NodeId[]): string | undefined {
    this.world.hasFaults = false;
    const leader = core.map((node) => this.run.host(node)).find((host) => host?.group.isLeader === true);
    if (!this.hasServed || leader === undefined) return "no transaction has committed";
    if (!this.clients.every(({ hasEnded }) => hasEnded)) return "a client has not ended";
    return this.openBranch(leader.machine) ?? this.wrongReport(leader.machine);
  }

  private *describe(node: NodeId): Task<void> {
    const { world } = this;
    const { suspendedMs } = world;
    const { cluster } = yield* wait(world.request(node, { type: "describe" }));
    if (cluster === undefined || suspendedMs !== world.suspendedMs) return;
    this.cluster = { ledger: cluster.ledger, originMs: cluster.timeMs - world.timeMs };
  }

  private plan(op: number, ledger: string, nowMs: number): Plan {
    const { world } = this;
    const timeoutMs = world.pick([100, 1000, 2000]);
    // A database decides only if replication is synchronous, because otherwise it could lose its own decision.
    const isAtDatabase = this.isSynchronous && world.fault(2);
    // Skew the deadline: a client may have got its time from a node with a wrong clock, or from before the suspension.
    const errorMs = !world.fault(15) ? 0 : isAtDatabase ? -world.suspendedMs : SUSPENSION_MS + 60_000;
    const id = txIdOf({ ledger, deadlineMs: nowMs + timeoutMs + errorMs }, String(op));
    const plan = { id, timeoutMs, participants: DATABASES, key: "", hasKeys: false, decidedBy: undefined };
    if (!isAtDatabase) {
      this.names.push(id);
      return { ...plan, key: world.fault(3) ? `key${world.random.below(8)}` : "", hasKeys: world.fault(2) };
    }
    const decidedBy = world.pick(DATABASES);
    this.names.push(branchId(id, decidedBy));
    return world.fault(4) ? { ...plan, participants: [decidedBy] } : { ...plan, decidedBy };
  }

  private planWithoutCluster(op: number, nowMs: number): Plan {
    const { world } = this;
    const timeoutMs = world.pick([100, 1000, 2000]);
    const errorMs = world.fault(8) ? world.pick([-world.suspendedMs, -3000, 3000, 600_000]) : 0;
    const nameAt = (database: string): TxId =>
      txIdOf({ ledger: ledgerOf(database), deadlineMs: nowMs + timeoutMs + errorMs }, String(op));
    const decidedBy = world.pick(DATABASES);
    const participants = world.fault(3) ? [world.pick(DATABASES)] : DATABASES;
    // With an idempotency key, the chosen database decides even if it has no work. The model has no key table, so every
    // key is new.
    const key = world.fault(2) ? `key${op}` : "";
    const decider = participants.length === 1 && key === "" ? participants[0]! : decidedBy;
    this.names.push(branchId(nameAt(decider), decider));
    return { id: nameAt(decidedBy), timeoutMs, participants, key, hasKeys: false, decidedBy };
  }

  /**
   * Leaves behind a prepared branch of another application in the database `stock`. That application shares `stock`
   * with ours, but has stored its commit decision in its own `orders` database.
   */
  private leaveForeignBranch(op: number): void {
    const { checker, world } = this;
    const deadlineMs = this.cluster!.originMs + world.timeMs;
    const tx = branchId(txIdOf({ ledger: FOREIGN, deadlineMs }, `x${op}`), "orders");
    checker.begun(tx, "", []);
    checker.ended(tx, "committed", "another application");
    this.models.databases.get("stock")!.rows.write([tx], "prepared");
  }

  private *transact(plan: Plan): Task<void> {
    const { hasFaults } = this.world;
    const client = this.newClient();
    this.clients.push(client);
    if (!(yield* client.transact(plan))) return;
    this.run.served();
    this.hasServed ||= !hasFaults;
  }

  private inquire(op: number): void {
    const { world, checker, names } = this;
    if (world.fault(10)) {
      if (!this.models.hasCluster) return this.leaveForeignBranch(op);
      const tx = txIdOf({ ledger: "other", deadlineMs: 1 }, String(op));
      checker.begun(tx, "", []);
      checker.ended(tx, "committed", "another cluster");
      return void start(this.newClient().inquire(tx, "outcome"));
    }
    const tx = world.pick(world.fault(2) ? names : names.slice(-2));
    start(this.newClient().inquire(tx, world.pick(["outcome", "abort", "show"])));
  }

  private newClient(): SimulatedClient {
    return new SimulatedClient(this.models, this.cluster!.originMs);
  }

  private disturb(): void {
    const { run, world } = this;
    const databases = [...this.models.databases.values()];
    const database = world.pick(databases);
    const someMs = (): number => world.random.below(world.pick([100, 3000]));
    if (this.isSynchronous && world.suspendedMs === 0 && world.fault(8)) {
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
  private openBranch(ledger: Ledger): string | undefined {
    const databases = [...this.models.databases.values()];
    if (!databases.every(({ rows }) => rows.isReplicated)) return "a standby is behind";
    const open: string[] = [];
    const nowMs = this.models.hasCluster ? ledger.timeMs : this.cluster!.originMs + this.world.timeMs;
    for (const participant of [...databases, this.models.keyspace]) {
      for (const tx of participant.prepared) {
        if (databases.some(({ forbidden }) => forbidden === tx)) continue;
        open.push(`${tx} is prepared at ${participant.name}`);
        const { decider, deadlineMs } = parseTxId(tx)!;
        const outcome = this.checker.get(tx).first?.outcome ?? "aborted";
        // A failover can turn a branch that had ended back into a prepared one. Its commit decision may be gone by
        // then, because decisions are removed once all their branches have ended.
        const hasReturned = participant instanceof ModelDatabase && participant.ended.has(tx);
        const isForgotten =
          decider === undefined
            ? ledger.state(tx) === "forgotten"
            : (outcome === "aborted" || hasReturned) && mayBeForgotten(tx, nowMs);
        if (isForgotten || isOfLedger(tx, FOREIGN)) participant.settle(tx, outcome);
        // The deadline is far ahead because it came from a wrong clock, so abort by hand. If a database decides,
        // recovery must not need this help, because the deciding session has ended.
        else if (decider === undefined && deadlineMs > nowMs + 10_000) start(this.newClient().inquire(tx, "abort"));
      }
    }
    if (open.length > 0) return open[0];
    const blocked = databases.filter(({ forbidden }) => forbidden !== undefined);
    for (const database of blocked) database.forbidden = undefined;
    return blocked.length === 0 ? undefined : "recovery has lacked a privilege until now";
  }

  /**
   * Checks the ledger's report of lost branches, once all branches have ended. It must list exactly the branches that
   * the model databases have really lost.
   */
  private wrongReport(ledger: Ledger): string | undefined {
    for (const { tx, participant } of this.checker.missingBranches()) {
      const text = `${tx} has committed, but not at ${participant}`;
      if (this.isSynchronous) this.run.violated("atomic-commitment", text);
      const branch = ledger.unfinished.get(tx)?.branches.find((each) => each.participant === participant);
      if (branch?.state !== "contrary") return `${text}, and the loss is not reported`;
    }
    for (const { tx, outcome, branches } of ledger.unfinished.values()) {
      for (const { participant, state } of branches) {
        const isLost = !this.isSynchronous && outcome === "committed" && !this.checker.get(tx).durable.has(participant);
        if (state === "pending" || (state === "contrary" && !isLost))
          return `${tx} is listed as ${state} at ${participant}`;
      }
    }
    return undefined;
  }
}
