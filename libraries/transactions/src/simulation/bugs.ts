/**
 * Bugs that tests plant in the transaction manager, to check that the simulator finds them. Most are real bugs that it
 * once had, and their comments name the commit that fixed them.
 */

import type { Outcome, TxId } from "@quorate/commit";
import {
  type Attempt,
  Commit,
  type CommitDriver,
  DatabaseRecovery,
  Future,
  LateCommits,
  MAX_TIMEOUT_MS,
  outcomeAt,
  type PreparedList,
  type RecoveryOptions,
  type Reply,
  type Resource,
  start,
  type Task,
  type Timers,
  wait,
} from "@quorate/commit/ledger";
import type { Bug } from "@quorate/lab";

/** The classes and functions that a simulation uses. A planted bug replaces one of them. */
export interface Implementation {
  readonly DatabaseRecovery: typeof DatabaseRecovery;
  readonly Commit: typeof Commit;
  readonly LateCommits: typeof LateCommits;
  readonly outcomeAt: typeof outcomeAt;
  /** Wraps a database, so that a bug can change the requests to it. */
  readonly resource: (database: Resource) => Resource;
}

const PRODUCTION: Implementation = {
  DatabaseRecovery,
  Commit,
  LateCommits,
  outcomeAt,
  resource: (database) => database,
};

/** Deletes old decisions from a database even if a branch may still need them (fixed in 9e65fc88). */
class SweepsDecisions extends DatabaseRecovery {
  protected override maySweep(): boolean {
    return true;
  }
}

/**
 * Treats every error as temporary. After one branch fails, recovery then skips the participant's other branches (fixed
 * in 990db6d9).
 */
class StopsAtFirstError extends DatabaseRecovery {
  constructor(options: RecoveryOptions) {
    super({ ...options, isTemporary: () => true });
  }
}

/** Waits up to an hour for a poll whose reply was lost (fixed in 23fadabe and f0c17361). */
class WaitsForLostReply extends DatabaseRecovery {
  constructor(options: RecoveryOptions) {
    super({ ...options, pollMs: MAX_TIMEOUT_MS });
  }
}

class AsksByName extends DatabaseRecovery {
  constructor(options: RecoveryOptions) {
    const { participants } = options;
    super({ ...options, participants: { ...participants, get: (name) => participants.get(name) } });
  }
}

/** Assumes an abort after an error, instead of asking for the outcome (fixed in c3198eda). */
class AbortsAfterError extends Commit {
  protected override resolve(): Task<Outcome> {
    return wait(Future.of<Outcome>("aborted"));
  }
}

/** Gives each step a fresh timeout, so the steps together exceed the time limit (fixed in 3d3528b0). */
class AddsTimeouts extends Commit {
  private readonly timers: Timers;

  constructor(attempt: Attempt, driver: CommitDriver) {
    super(attempt, driver);
    this.timers = driver.timers;
  }

  protected override deadlineOf(step: string): number {
    return this.timers.now() + (step === "resolve" ? 10_000 : 5000);
  }
}

/** A planted bug: shares a listing of the prepared branches that was sent before the run took its lock. */
class SharesRunningList extends LateCommits {
  protected override nextList(name: string): Reply<PreparedList> {
    let isRunning = this.latest.has(name);
    const onEnd = (): void => void (isRunning = false);
    this.latest.get(name)?.then(onEnd, onEnd);
    return isRunning ? this.latest.get(name)! : super.nextList(name);
  }
}

/** Trusts a visible commit decision without waiting until the standby has it (fixed in 479085e8). */
function followsVisibleCommit(database: Resource): Resource {
  const decide = function* (tx: TxId): Task<Outcome> {
    return (yield* wait(database.committed([tx]))).has(tx) ? "committed" : yield* wait(database.decide!(tx));
  };
  return { ...database, decide: (tx) => start(decide(tx)) };
}

/**
 * A planted bug: concludes that a transaction has aborted once its deciding session has ended. That session may have
 * sent a commit that is not visible yet.
 */
function trustsMissingClaim(database: Resource): Resource {
  const decide = function* (tx: TxId): Task<Outcome> {
    const isVisible = (yield* wait(database.committed([tx]))).has(tx);
    if (!isVisible && !(yield* wait(database.isClaimed!(tx)))) return "aborted";
    return yield* wait(database.decide!(tx));
  };
  return { ...database, decide: (tx) => start(decide(tx)) };
}

/**
 * Ignores a transaction's age when it asks for the outcome, although an old decision may have been deleted (fixed in
 * 1e1c699f).
 */
const ignoresAge: typeof outcomeAt = (participants, tx, _, isOver) =>
  outcomeAt(participants, tx, { wallMs: () => 0 }, isOver);

const SPLIT = ["atomic-commitment", "true-outcome"];

const PLANTED: readonly (Omit<Bug, "scenarios"> & { readonly code: Partial<Implementation> })[] = [
  {
    name: "sweeps-needed-decision",
    sentence: "a database keeps its decisions while a branch may need them",
    breaks: ["liveness"],
    code: { DatabaseRecovery: SweepsDecisions },
  },
  {
    name: "stops-at-first-error",
    sentence: "a branch that cannot be ended does not stop the recovery of others",
    breaks: ["liveness"],
    code: { DatabaseRecovery: StopsAtFirstError },
  },
  {
    name: "waits-for-lost-reply",
    sentence: "recovery gives up a request without an answer",
    breaks: ["liveness"],
    code: { DatabaseRecovery: WaitsForLostReply },
  },
  {
    name: "aborts-after-error",
    sentence: "an error during a commit in one phase leaves its outcome unknown",
    breaks: SPLIT,
    code: { Commit: AbortsAfterError },
  },
  {
    name: "adds-timeouts",
    sentence: "the last steps of a commit share 5 s after its time limit",
    breaks: ["time-limit"],
    code: { Commit: AddsTimeouts },
  },
  {
    name: "follows-visible-commit",
    sentence: "branches follow the commit of a database only after its standby has it",
    breaks: SPLIT,
    code: { resource: followsVisibleCommit },
  },
  {
    name: "aborts-forgotten",
    sentence: "a missing marker row proves an abort only for a day",
    breaks: ["true-outcome"],
    code: { outcomeAt: ignoresAge },
  },
  {
    name: "trusts-missing-claim",
    sentence: "the end of a deciding session lets recovery ask for the outcome, but is not the outcome",
    breaks: SPLIT,
    code: { resource: trustsMissingClaim },
  },
  {
    name: "waits-for-deadline",
    sentence: "recovery frees a dead client's locks without waiting for the deadline",
    breaks: ["liveness"],
    code: { resource: (database) => ({ ...database, isClaimed: () => Future.of(true) }) },
  },
  {
    name: "shares-running-list",
    sentence: "a run looks for late branches only after it has taken its lock",
    breaks: ["guarding-locks"],
    code: { LateCommits: SharesRunningList },
  },
  {
    name: "asks-by-name",
    sentence: "an application leaves the branches that another database of the same name decides",
    breaks: SPLIT,
    code: { DatabaseRecovery: AsksByName },
  },
];

export const BUGS: readonly Bug[] = PLANTED.map(({ name, sentence, breaks, settings }) => {
  return { name, sentence, breaks, settings: { pauseMs: 300, ...settings }, scenarios: ["calm", "partitions"] };
});

export function codeWith(bug: string | undefined): Implementation {
  return { ...PRODUCTION, ...PLANTED.find(({ name }) => name === bug)?.code };
}
