/**
 * Migrates the replicated state when an instance starts with a higher `version`, and makes commands wait meanwhile.
 *
 * The migration is a series of log entries. The first announces it, so that all instances stop proposing commands. Its
 * author then runs `migrate` once, and proposes the new state in pieces. The last piece replaces the old state.
 *
 * Safety does not depend on anybody's waiting, because the {@link EditMachine} discards the pieces as soon as it
 * accepts anything else. So if a migration stands still for too long, the others simply go on: one with the new version
 * starts again, and those with the old version run their commands on the state that they know.
 */

import { randomUUID } from "node:crypto";

import { detached, pause } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";

import { entryOf, type Head, type MigrationStep } from "./edit-machine.ts";
import { watched } from "./json/long-work.ts";
import { type CheckedMachine, isOutdated, migratedJson } from "./machine.ts";

/**
 * How long the others wait for a migration's next step before they take its author for dead. It has to cover the call
 * of `migrate`, so an instance asks for twice as long each time that it has to start again.
 */
export const PATIENCE_MS = 10_000;
/** The length of a piece of the new state's JSON text. */
export const PIECE_LENGTH: number = 1 << 20;
/** The pause after a step whose outcome is unknown, for example because there is no leader. */
const RETRY_MS = 200;

/** The part of a replica that is needed to propose changes. */
export interface ProposalLog {
  /** The name of this instance. */
  readonly self: string;
  /** The committed state on this instance. */
  readonly head: () => Head;
  /**
   * Resolves to whether the machine has accepted the entry. Rejects if that is unknown.
   * @param from - The instance that waits for the entry. Default: this one.
   */
  readonly propose: (json: string, from?: string) => Promise<boolean>;
  readonly logError: (message: string) => void;
}

export class Migrator {
  /**
   * Why `migrate` has failed here. This instance does not try again, because each attempt would make the others wait.
   */
  failure: string | undefined;
  private readonly machine: CheckedMachine;
  private readonly log: ProposalLog;
  private readonly onChange: () => void;
  private patienceMs = PATIENCE_MS;
  /** The id of the last step of the migration that is under way, by whichever instance. */
  private lastStep: string | undefined;
  /** The timeout for that migration's next step. It is undefined while we are not waiting for one. */
  private timer: NodeJS.Timeout | undefined;
  private isRunning = false;
  private isClosed = false;

  /** @param onChange - Called when {@link isDue} or {@link holdsCommands} may have become false. */
  constructor(machine: CheckedMachine, log: ProposalLog, onChange: () => void) {
    this.machine = machine;
    this.log = log;
    this.onChange = onChange;
  }

  /** Whether the state has yet to be migrated before this instance can use it. */
  get isDue(): boolean {
    return isOutdated(this.log.head().root, this.machine) && this.failure === undefined;
  }

  /** Whether this instance has to hold back the commands that it would propose. */
  get holdsCommands(): boolean {
    return this.isDue || this.timer !== undefined;
  }

  /** Call this after each change of the committed state. */
  update(): void {
    if (this.isClosed) return;
    const { id, migration } = this.log.head();
    const step = migration && id;
    if (step !== this.lastStep) {
      this.lastStep = step;
      clearTimeout(this.timer);
      this.timer = migration && setTimeout(() => this.stopWaiting(), migration.patienceMs).unref();
    }
    // If the log names this instance as the author of a migration that it is not running, it has restarted in the
    // middle of that migration. Nobody is working on it, so start again without waiting for the timer.
    if (this.isDue && !this.isRunning && (this.timer === undefined || migration?.from === this.log.self)) {
      this.isRunning = true;
      void this.migrate().finally(() => {
        this.isRunning = false;
        this.update();
      });
    }
    this.onChange();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  private stopWaiting(): void {
    this.timer = undefined;
    this.update();
  }

  /** Makes one attempt, which ends early if another instance is first or has stopped waiting for us. */
  private async migrate(): Promise<void> {
    const { machine, log, patienceMs } = this;
    const attempt = randomUUID();
    const isOurs = (): boolean => !this.isClosed && log.head().migration?.attempt === attempt;
    await this.propose({ type: "begin", attempt, from: log.self, version: machine.version, patienceMs });
    if (!isOurs()) return;
    this.patienceMs *= 2;
    const { root } = log.head();
    let json: string;
    try {
      json = detached(() => watched(() => migratedJson(root, machine)));
    } catch (error) {
      this.failure = `the migration from version ${root.version} to ${machine.version} has failed, and has changed nothing: ${messageOf(error)}`;
      log.logError(this.failure);
      while (isOurs()) await this.propose({ type: "abort" });
      return;
    }
    while (isOurs()) {
      const start = PIECE_LENGTH * log.head().migration!.pieces.length;
      const end = start + PIECE_LENGTH;
      await this.propose({ type: "piece", text: json.slice(start, end), isLast: end >= json.length });
    }
  }

  /**
   * Proposes a step that follows the committed state. The caller finds out from that state whether it has taken effect.
   */
  private async propose(step: MigrationStep): Promise<void> {
    try {
      await this.log.propose(entryOf({ id: randomUUID(), parent: this.log.head().id, step }));
    } catch {
      await pause(RETRY_MS, { isBackground: true });
    }
  }
}
