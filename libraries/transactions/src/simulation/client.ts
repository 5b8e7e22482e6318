/**
 * A simulated client process. It runs the production steps of one commit, or asks for one outcome, and may crash at any
 * point.
 */

import type { TxId } from "@quorate/commit";
import {
  type Attempt,
  type Ending,
  Future,
  inspectAtDecider,
  nameAt,
  resolveOutcome,
  type ResourceBranch,
  type Resources,
  type Task,
  type Timers,
  withDeadline,
} from "@quorate/commit/ledger";

import type { Checker } from "./checker.ts";
import { checkError, connectAll, type Models } from "./instance.ts";
import { type Deliver, ORIGIN_MS } from "./world.ts";

export interface Plan extends Pick<Attempt, "id" | "decidedBy"> {
  readonly participants: readonly string[];
  readonly timeoutMs: number;
}

const QUERY_MS = 3000;
const BEYOND_MS = 5000;

export class SimulatedClient {
  /** Whether this client has finished or crashed. */
  hasEnded = false;
  private hasCrashed = false;
  /** The branches that this client has begun. Their connections close when it crashes. */
  private readonly sessions: ResourceBranch[] = [];
  private readonly models: Models;
  private readonly checker: Checker;
  private readonly deliver: Deliver;
  private readonly driver: { readonly timers: Timers; readonly participants: Resources };

  constructor(models: Models) {
    const { world } = models;
    this.models = models;
    this.checker = models.checker;
    this.deliver = (_, handler) => {
      if (!this.hasEnded && world.fault(20)) {
        this.hasEnded = this.hasCrashed = true;
        for (const branch of this.sessions) branch.abandon();
      }
      if (!this.hasCrashed) handler();
    };
    const timers: Timers = {
      now: () => world.run.now,
      wallMs: () => ORIGIN_MS + world.timeMs,
      after: (ms, task) => world.run.after(ms, () => this.deliver("timer", task)),
    };
    this.driver = { timers, participants: connectAll(models, this.deliver) };
  }

  /** Runs one transaction, reports its outcome to the checker, and returns whether it committed. */
  *transact(plan: Plan): Task<boolean> {
    const { checker } = this;
    const { world } = this.models;
    const { id, participants, timeoutMs } = plan;
    checker.begun(id, participants);
    const cancel = world.run.after(timeoutMs + BEYOND_MS + 1, () => {
      if (!this.hasEnded) world.run.violated("time-limit", `the commit of ${id} has not ended`);
    });
    try {
      const { type } = yield* this.commit(plan);
      world.run.mark(type);
      if (type !== "unknown") checker.answered(id, type, "its client");
      return type === "committed";
    } catch (error) {
      checkError(world, error);
      checker.answered(id, "aborted", "its client");
      return false;
    } finally {
      this.hasEnded = true;
      cancel();
    }
  }

  /** Asks for an outcome, as `Transactions.outcome`, `quorate tx resolve` or `quorate tx show` does. */
  *inquire(tx: TxId, how: "outcome" | "abort" | "show"): Task<void> {
    const { timers } = this.driver;
    const { world } = this.models;
    const endMs = timers.now() + QUERY_MS;
    try {
      const outcome = yield* withDeadline(timers, endMs, this.ask(tx, how, endMs));
      if (outcome === "forgotten") world.run.mark(outcome);
      if (outcome === "committed" || outcome === "aborted") this.checker.answered(tx, outcome, `a request (${how})`);
    } catch (error) {
      checkError(world, error);
    }
  }

  private *commit(plan: Plan): Task<Ending> {
    const { world, databases, code } = this.models;
    const { id: tx, decidedBy, participants, timeoutMs } = plan;
    const deadlineMs = world.run.now + timeoutMs;
    const begin = (name: string) => {
      const branch = databases.get(name)!.begin(this.deliver, nameAt(name, tx, decidedBy));
      this.sessions.push(branch);
      return Future.of(branch);
    };
    const branches = new Map(participants.map((name) => [name, begin(name)]));
    const commit = new code.Commit(
      { ...plan, databases: participants, deadlineMs, branches },
      { ...this.driver, begin },
    );
    try {
      yield* commit.prepare();
    } catch (error) {
      yield* commit.abort();
      throw error;
    }
    return yield* commit.decide();
  }

  private *ask(tx: TxId, how: "outcome" | "abort" | "show", endMs: number): Task<string> {
    const { timers, participants } = this.driver;
    if (how === "outcome") return yield* resolveOutcome(this.driver, tx, endMs);
    if (how === "show") return (yield* inspectAtDecider(participants, tx, timers)).state;
    return (yield* this.models.code.outcomeAt(participants, tx, timers, true)) ?? "forgotten";
  }
}
