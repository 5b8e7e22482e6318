/** A simulated client process. It runs the production steps of one commit, or asks for one outcome, and may crash at any point. */

import type { TxId } from "@quorate/commit";
import {
  type Attempt,
  type CommitDriver,
  type DecidedAnswer,
  type Ending,
  Future,
  nameAt,
  orElse,
  parseTxId,
  resolveOutcome,
  type ResourceBranch,
  sleep,
  start,
  type Task,
  type Timers,
  wait,
  withDeadline,
} from "@quorate/commit/ledger";

import type { Checker } from "./checker.ts";
import { KEYS, ledgerOf, type Request, type Response } from "./messages.ts";
import { checkError, connectAll, type Models } from "./node.ts";
import { type Deliver, LOST } from "./world.ts";

export interface Plan extends Pick<Attempt, "id" | "key" | "decidedBy" | "hasKeys"> {
  readonly participants: readonly string[];
  readonly timeoutMs: number;
}

/** A request without an answer is repeated at another node after this time. */
const NODE_MS = 400;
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
  private readonly driver: Pick<CommitDriver, "timers" | "participants">;

  /** @param originMs - The time of day at the start of the run. */
  constructor(models: Models, originMs: number) {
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
      wallMs: () => originMs + world.timeMs,
      after: (ms, task) => world.run.after(ms, () => this.deliver("timer", task)),
    };
    this.driver = { timers, participants: connectAll(models, this.deliver) };
  }

  /** Runs one transaction, reports its outcome to the checker, and returns whether it committed. */
  *transact(plan: Plan): Task<boolean> {
    const { checker } = this;
    const { world } = this.models;
    const { id, key, participants, hasKeys, timeoutMs } = plan;
    checker.begun(id, key, hasKeys ? [...participants, KEYS] : participants);
    const cancel = world.run.after(timeoutMs + BEYOND_MS + 1, () => {
      if (!this.hasEnded) world.run.violated("time-limit", `the commit of ${id} has not ended`);
    });
    try {
      const { type, tx } = yield* this.commit(plan);
      world.run.mark(type);
      if (type === "repeated") checker.answered(tx, "committed", "a client with its key");
      if (type !== "unknown") checker.answered(id, type === "committed" ? type : "aborted", "its client");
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
      const outcome =
        how === "outcome" && parseTxId(tx)!.decider !== undefined
          ? yield* resolveOutcome(this.driver, tx, timers.wallMs(), endMs)
          : (yield* this.request({ type: how === "show" ? how : "abort", tx }, endMs)).outcome;
      if (outcome === "forgotten") world.run.mark(outcome);
      if (outcome === "committed" || outcome === "aborted") this.checker.answered(tx, outcome, `a request (${how})`);
    } catch (error) {
      checkError(world, error);
    }
  }

  private *commit(plan: Plan): Task<Ending> {
    const { world, databases, code } = this.models;
    const { id: tx, key, decidedBy, participants, hasKeys, timeoutMs } = plan;
    const deadlineMs = world.run.now + timeoutMs;
    const begin = (name: string) => {
      const branch = databases.get(name)!.begin(this.deliver, nameAt(name, tx, decidedBy));
      this.sessions.push(branch);
      return Future.of(branch);
    };
    const branches = new Map(participants.map((name) => [name, begin(name)]));
    const commit = new code.Commit(
      { ...plan, deadlineMs, branches },
      {
        ...this.driver,
        begin,
        ...(!this.models.hasCluster && { ledgerOf }),
        commit: () => start(this.decision({ type: "commit", tx, key, participants, hasKeys }, deadlineMs)),
        abort: (endMs) => start(this.decision({ type: "abort", tx }, endMs)),
      },
    );
    try {
      yield* commit.prepare();
    } catch (error) {
      yield* commit.abort();
      throw error;
    }
    return yield* commit.decide();
  }

  /** Repeats a request at random nodes until one returns the outcome. */
  private *decision(request: Request, deadlineMs: number): Task<DecidedAnswer> {
    const { timers } = this.driver;
    while (timers.now() < deadlineMs) {
      const endMs = Math.min(deadlineMs, timers.now() + NODE_MS);
      const response: Response = yield* orElse(this.request(request, endMs), { outcome: "unknown" });
      const { outcome, reason = "", by = "" } = response;
      if (outcome === "committed" || outcome === "aborted" || outcome === "forgotten") return { outcome, reason, by };
      yield* sleep(timers, NODE_MS / 4);
    }
    throw LOST;
  }

  /**
   * Sends a request to a random node. As a fault, a duplicate may go to another node at once or much later, as if a
   * proxy had retried it.
   */
  private request(request: Request, deadlineMs: number): Task<Response> {
    const { world } = this.models;
    const send = () => world.request(world.pick(world.run.nodes), request);
    if (world.fault(5)) world.run.after(world.random.below(world.pick([50, 5000])), () => void send());
    const future = new Future<Response>();
    send().then(
      (response) => this.deliver("response", () => future.resolve(response)),
      (error) => this.deliver("error", () => future.reject(error)),
    );
    return withDeadline(this.driver.timers, deadlineMs, wait(future));
  }
}
