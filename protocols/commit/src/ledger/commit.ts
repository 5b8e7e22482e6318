/**
 * The client's side of the transaction manager's two-phase commit. The client prepares the transaction's _branches_
 * (its parts at each participant), requests the decision, and applies the outcome. If the client fails in between,
 * recovery finishes the branches.
 *
 * The decision is made by a database, the _decider_. It is the last of the transaction's databases.
 * Once all other branches are prepared, the decider commits its own branch in one phase.
 * Every branch writes a _marker row_ that is visible only if the branch commits, so the decider's marker row records
 * the decision.
 *
 * The other databases then commit from the last to the first, like nested transactions. So a lock in one database is
 * held until the later ones have committed, and can guard their data too. late-commits.ts covers the other cases.
 *
 * If the decider's answer is lost or is an error, the client looks for that row. If there is none, it inserts a row
 * with the same name that refuses the transaction. This is the last agent optimization of Samaras et al., _Two-phase
 * commit optimizations and tradeoffs in the commercial environment_ (1993).
 */

import type { Outcome, TxId } from "../outcome.ts";
import { resolveOutcome } from "./decider.ts";
import { branchId, parseTxId } from "./names.ts";
import type { CommitAnswer, ResourceBranch, Resources } from "./resource.ts";
import { orElse, type Reply, start, type Task, together, wait } from "./task.ts";
import { Timeout, type Timers, withDeadline } from "./timers.ts";

/** One attempt at a transaction. */
export interface Attempt {
  readonly id: TxId;
  /** The database whose own commit decides the transaction. */
  readonly decidedBy: string;
  /** The databases that the application works in, with the outermost first. */
  readonly databases: readonly string[];
  /** The transaction's time limit, as a deadline on the driver's monotonic clock. */
  readonly deadlineMs: number;
  /**
   * The transaction's part (branch) at each participant. {@link nameAt} gives the name under which the participant
   * knows it.
   */
  readonly branches: ReadonlyMap<string, Reply<ResourceBranch>>;
}

/** What the commit protocol needs from the client that runs it, apart from the branches. */
export interface CommitDriver {
  readonly timers: Timers;
  readonly participants: Pick<Resources, "get">;
  /**
   * Begins an empty transaction at the database that decides the outcome. It is needed if the application did no work
   * there, because the database must still commit something to record the decision.
   */
  begin(decider: string): Reply<ResourceBranch>;
}

export type Ending =
  /**
   * The transaction has committed. `pending` lists the participants that have not applied the commit yet. Recovery will
   * finish them.
   */
  | { readonly type: "committed"; readonly tx: TxId; readonly pending: readonly string[] }
  /** The answer to the commit was lost, and the deciding database has then reported that it did not commit. */
  | { readonly type: "aborted"; readonly tx: TxId }
  | { readonly type: "unknown"; readonly tx: TxId };

/**
 * Timeouts for the last steps of a commit. A step may run up to `beyondMs` past the transaction's deadline, because it
 * is worth a short wait to learn the outcome and release locks. Later steps may run further past it, so a step that
 * hangs leaves time for the rest.
 */
const STEPS = {
  /** The commit at the database that decides. */
  commit: { timeoutMs: 5000, beyondMs: 2000 },
  /** Asking for the outcome after a commit request got no answer. */
  resolve: { timeoutMs: 10_000, beyondMs: 4000 },
  /** The commit or rollback of the other branches. */
  settle: { timeoutMs: 5000, beyondMs: 5000 },
} as const;

/**
 * The deciding branch takes its claim only if the prepares last this long. Recovery looks for a claim only once it has
 * seen a branch in two polls, which are further apart. If it still comes too early, that costs a retry and nothing
 * else.
 */
const CLAIM_MS = 250;

/**
 * Ends one attempt at a transaction. Run {@link prepare} and then {@link decide}, or {@link abort} if the work or the
 * prepare has failed.
 */
export class Commit {
  /** The first participant that has failed to prepare or to decide. */
  failedAt: string | undefined;
  private readonly attempt: Attempt;
  private readonly driver: CommitDriver;
  /**
   * The transaction's part (branch) at each participant. If the application did no work at the deciding database, an
   * empty branch is added there to record the decision.
   */
  private readonly branches: Map<string, Reply<ResourceBranch>>;
  /** Prepares that have begun, by participant. */
  private readonly prepares = new Map<string, Reply<void>>();

  constructor(attempt: Attempt, driver: CommitDriver) {
    this.attempt = attempt;
    this.driver = driver;
    this.branches = new Map(attempt.branches);
  }

  /**
   * Phase 1: prepares all branches except the deciding database's.
   * @throws the first error of a branch, or Timeout
   */
  *prepare(): Task<void> {
    const { decidedBy: decider, deadlineMs } = this.attempt;
    const { branches, driver } = this;
    if (branches.size > 0 && !branches.has(decider)) {
      branches.set(decider, driver.begin(decider));
      yield* withDeadline(driver.timers, deadlineMs, wait(branches.get(decider)));
    }
    for (const [name, branch] of branches) {
      if (name !== decider) this.prepares.set(name, start(this.prepareBranch(name, branch)));
    }
    if (this.prepares.size === 0) return;
    const prepared = Array.from(this.prepares.values(), (reply) => wait(reply));
    let claimed: Reply<void> | undefined;
    const cancel = driver.timers.after(CLAIM_MS, () => void (claimed = start(this.claim(decider))));
    try {
      yield* withDeadline(driver.timers, deadlineMs, together(prepared));
    } finally {
      cancel();
    }
    yield* wait(claimed);
  }

  /**
   * Phase 2: obtains the decision and applies it to the branches.
   * @throws the deciding database's error, if it has not committed
   */
  *decide(): Task<Ending> {
    if (this.branches.size === 0) return { type: "committed", tx: this.attempt.id, pending: [] };
    return yield* this.decideAt(this.attempt.decidedBy);
  }

  /** Rolls back all branches of a transaction that cannot commit. */
  *abort(): Task<void> {
    const pending = yield* this.settle("aborted");
    // Some branches could not be rolled back. Record the abort, so that recovery need not wait for the deadline to roll
    // them back.
    if (pending.some((name) => name !== this.attempt.decidedBy)) start(this.recordAbort());
  }

  /**
   * Takes a lock in the deciding database, which is held until the branch there ends. Recovery checks that lock to tell
   * whether this client is still alive.
   */
  private *claim(decider: string): Task<void> {
    const branch = yield* wait(this.branches.get(decider)!);
    try {
      yield* withDeadline(this.driver.timers, this.attempt.deadlineMs, wait(branch.claim?.()));
    } catch (error) {
      this.failedAt = decider;
      throw error;
    }
  }

  private *prepareBranch(name: string, begun: Reply<ResourceBranch>): Task<void> {
    try {
      yield* wait((yield* wait(begun)).prepare());
    } catch (error) {
      this.failedAt ??= name;
      throw error;
    }
  }

  private *decideAt(decider: string): Task<Ending> {
    const { id } = this.attempt;
    const tx = branchId(id, decider);
    const branch = yield* wait(this.branches.get(decider)!);
    // Along with its decision, the deciding database commits one row for each other participant, so that `quorate tx
    // show` can list them.
    const markers = Array.from(this.prepares.keys(), (name) => branchId(branchId(id, name), decider));
    let answer: CommitAnswer = "unknown";
    try {
      const endMs = this.deadlineOf("commit");
      answer = yield* withDeadline(this.driver.timers, endMs, wait(branch.commit!(markers)));
    } catch (error) {
      if (!(error instanceof Timeout)) return yield* this.failWith(error);
    }
    if (answer === "committed") return yield* this.finish(tx);
    branch.abandon();
    const outcome = yield* this.resolve(tx);
    if (outcome === "committed") return yield* this.finish(tx);
    if (outcome !== "aborted") return this.leaveToRecovery(tx);
    if (answer !== "unknown") return yield* this.failWith(answer.error);
    yield* this.abort();
    return { type: "aborted", tx };
  }

  /** Rolls back a transaction that the deciding database has not committed, and throws that database's error. */
  private *failWith(error: unknown): Task<never> {
    this.failedAt = this.attempt.decidedBy;
    yield* this.abort();
    throw error;
  }

  /** Finds out the outcome after the deciding database has not confirmed its commit. */
  protected resolve(tx: TxId): Task<Outcome | "forgotten" | "unknown"> {
    const { driver } = this;
    return orElse(resolveOutcome(driver, tx, this.deadlineOf("resolve")), "unknown");
  }

  private *finish(tx: TxId): Task<Ending> {
    return { type: "committed", tx, pending: yield* this.settle("committed") };
  }

  private leaveToRecovery(tx: TxId): Ending {
    for (const branch of this.branches.values()) abandon(branch);
    return { type: "unknown", tx };
  }

  /**
   * Commits or rolls back the open branches. Returns the participants where that did not finish and is left to
   * recovery.
   */
  private *settle(outcome: Outcome): Task<readonly string[]> {
    const open = new Map(this.branches);
    if (outcome === "committed") open.delete(this.attempt.decidedBy);
    if (open.size === 0) return [];
    const nested = outcome === "committed" ? this.attempt.databases.filter((name) => open.has(name)) : [];
    const others = [...open.keys()].filter((name) => !nested.includes(name));
    const tasks = [this.commitOutwards(nested, open), ...others.map((name) => this.settleBranch(name, outcome, open))];
    yield* orElse(withDeadline(this.driver.timers, this.deadlineOf("settle"), together(tasks)), []);
    // Stop waiting for the remaining branches. A branch may still be waiting for a connection, or its database may be
    // waiting for a standby.
    for (const branch of open.values()) abandon(branch);
    return [...open.keys()];
  }

  /** Commits the branches in nested databases one by one, beginning with the innermost. */
  private *commitOutwards(nested: readonly string[], open: Map<string, Reply<ResourceBranch>>): Task<void> {
    for (const name of nested.toReversed()) yield* this.settleBranch(name, "committed", open);
  }

  /** Commits or rolls back one branch, and removes it from `open` if that succeeds. */
  private *settleBranch(name: string, outcome: Outcome, open: Map<string, Reply<ResourceBranch>>): Task<void> {
    const begun = open.get(name)!;
    try {
      const branch = yield* wait(begun);
      // Wait for a running prepare first, because a rollback that overtook it would have no effect.
      yield* orElse(wait(this.prepares.get(name)), undefined);
      yield* wait(branch.settle(outcome));
      open.delete(name);
    } catch {
      abandon(begun);
    }
  }

  private *recordAbort(): Task<void> {
    const { id, decidedBy } = this.attempt;
    const decider = yield* wait(this.driver.participants.get(decidedBy, parseTxId(id)!.ledger));
    yield* wait(decider?.decide?.(id));
  }

  /** The deadline of a step that begins now. */
  protected deadlineOf(step: keyof typeof STEPS): number {
    const { timeoutMs, beyondMs } = STEPS[step];
    return Math.min(this.driver.timers.now() + timeoutMs, this.attempt.deadlineMs + beyondMs);
  }
}

/**
 * The name under which a transaction runs at a participant. It includes the deciding database, so that recovery knows
 * where to find the decision.
 */
export function nameAt(participant: string, id: TxId, decidedBy: string): TxId {
  return decidedBy === participant ? id : branchId(id, decidedBy);
}

function abandon(begun: Reply<ResourceBranch>): void {
  begun.then(
    (branch) => branch.abandon(),
    () => {},
  );
}
