/**
 * The application sees many connections, but a branch has only one, and a rollback to a savepoint undoes all later
 * statements. So while one connection has a transaction open, the statements of the other connections wait.
 *
 * But that transaction may itself be waiting for one of those statements, for example when its callback uses the ORM's
 * outer handle. We cannot see that, so a waiting statement gets its turn once the transaction has been idle for a while.
 */

/** How long an open transaction must be idle before another connection's statement goes ahead. */
const IDLE_MS = 20;
/**
 * Replaces `IDLE_MS` for a statement that should go ahead only as a last resort, because it would be refused or may
 * have to be undone.
 */
const PATIENT_MS = 1000;

/** Whether a statement may run now, once the open transaction is idle, or only as a last resort. */
export type Urgency = "now" | "soon" | "late";

interface Waiter {
  readonly urgency: () => Urgency;
  readonly start: () => void;
}

/** Runs the statements of one branch one at a time. */
export class Turns {
  isRunning = false;
  private readonly waiters: Waiter[] = [];
  private timer: NodeJS.Timeout | undefined;

  get isEmpty(): boolean {
    return !this.isRunning && this.waiters.length === 0;
  }

  /** @param urgency - Is asked again whenever another statement has ended. */
  async take<Result>(urgency: () => Urgency, action: () => Promise<Result>): Promise<Result> {
    if (this.isEmpty && urgency() === "now") this.isRunning = true;
    else {
      await new Promise<void>((start) => {
        this.waiters.push({ urgency, start });
        this.next();
      });
    }
    try {
      return await action();
    } finally {
      this.isRunning = false;
      this.next();
    }
  }

  private next(): void {
    if (this.isRunning || this.waiters.length === 0) return;
    const first = (wanted: Urgency) => this.waiters.findIndex(({ urgency }) => urgency() === wanted);
    const ready = first("now");
    if (ready >= 0) return this.start(ready);
    const soon = first("soon");
    this.timer ??= setTimeout(() => this.start(Math.max(0, first("soon"))), soon >= 0 ? IDLE_MS : PATIENT_MS);
  }

  private start(index: number): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.isRunning = true;
    this.waiters.splice(index, 1)[0]!.start();
  }
}
