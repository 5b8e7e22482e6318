/**
 * Serves a cell on one node, and decides whether this node is the master. The leader of the replicated log becomes the
 * master by committing a `lead` command, which gives it a new epoch. All other nodes refuse calls.
 *
 * If a command's outcome is unknown, it might still be executed later. The master then starts a new epoch, in which the
 * cell ignores that command. Clients see this as a failover.
 */

import { encode } from "@quorate/kernel";

import { commandCodec } from "../cell/commands.ts";
import type { CellResult } from "../cell/results.ts";
import type { Call } from "./calls.ts";
import { Master } from "./master.ts";
import type { SessionSettings } from "./settings.ts";
import type { Step } from "./step.ts";

/** What became of a command. */
export type Executed =
  | { readonly type: "done"; readonly result: CellResult }
  /** The log refused the command, so it has no effect, now or later. */
  | { readonly type: "refused" }
  | { readonly type: "unknown" };

/** A call that arrived after this node became the log's leader, but before it became the master. */
interface EarlyCall {
  readonly id: number;
  readonly call: Call;
  readonly until: number;
}

/**
 * A node that has just become the log's leader is not the master yet. Calls that arrive in between wait this long for
 * it to become the master.
 */
const EARLY_MS = 1000;

export class CellServer {
  master: Master | undefined;
  protected readonly settings: SessionSettings;
  private isLeader = false;
  /**
   * The id under which this node has submitted its pending `lead` command. Once that command is executed, this node is
   * the master.
   */
  private leading: number | undefined;
  private early: EarlyCall[] = [];
  /**
   * The last id given to a request to the log. The count continues when this node becomes the master again, so that ids
   * are never reused.
   */
  protected lastId = 0;

  constructor(settings: SessionSettings) {
    this.settings = settings;
  }

  onRole(step: Step, isLeader: boolean): void {
    if (isLeader === this.isLeader) return;
    this.isLeader = isLeader;
    this.stepDown(step);
    if (isLeader) this.lead(step);
    else this.refuse(step, () => true);
  }

  onCall(step: Step, id: number, call: Call): void {
    if (this.master !== undefined) this.master.onCall(step, id, call);
    else if (this.isLeader) this.early.push({ id, call, until: step.now + EARLY_MS });
    else step.answer(id, { type: "notMaster" });
  }

  onGone(call: number): void {
    this.master?.onGone(call);
  }

  /** Answers the KeepAlives among `calls` without further waiting. See {@link Master.answerNow}. */
  answerNow(step: Step, calls: readonly number[]): void {
    this.master?.answerNow(step, calls);
  }

  onConfirmed(step: Step, id: number, isReadable: boolean): void {
    this.master?.onConfirmed(step, id, isReadable);
  }

  onExecuted(step: Step, id: number, outcome: Executed): void {
    if (id === this.leading) return this.onLeading(step, outcome);
    if (outcome.type !== "unknown") {
      const result = outcome.type === "done" ? outcome.result : undefined;
      return this.master?.onExecuted(step, id, result);
    }
    if (this.master?.isWaitingFor(id) !== true) return;
    this.stepDown(step);
    if (this.isLeader) this.lead(step);
  }

  onApplied(step: Step): void {
    // Another node has become the master.
    if (this.master !== undefined && this.master.epoch !== step.cell.epoch) this.stepDown(step);
    this.master?.onApplied(step);
  }

  /** Handles timeouts. Call this a few times a second. */
  onTick(step: Step): void {
    if (this.isLeader && this.master === undefined && this.leading === undefined) this.lead(step);
    this.refuse(step, (each) => each.until <= step.now);
    this.master?.onTick(step);
  }

  protected create(step: Step, epoch: number): Master {
    return new Master(step, epoch, this.lastId, this.settings);
  }

  private lead(step: Step): void {
    this.leading = ++this.lastId;
    const command = encode(commandCodec, { epoch: 0, op: { type: "lead" } });
    step.effects.push({ type: "execute", id: this.leading, command });
  }

  private onLeading(step: Step, outcome: Executed): void {
    this.leading = undefined;
    if (!this.isLeader || outcome.type !== "done" || outcome.result.type !== "leading") return;
    // If the cell's epoch has moved on, another node has already taken over.
    const { epoch } = outcome.result;
    if (epoch !== step.cell.epoch) return;
    this.master = this.create(step, epoch);
    for (const { id, call } of this.early.splice(0)) this.master.onCall(step, id, call);
  }

  private refuse(step: Step, isRefused: (call: EarlyCall) => boolean): void {
    const refused = this.early.filter((each) => isRefused(each));
    this.early = this.early.filter((each) => !refused.includes(each));
    for (const { id } of refused) step.answer(id, { type: "notMaster" });
  }

  private stepDown(step: Step): void {
    const { master } = this;
    this.leading = undefined;
    if (master === undefined) return;
    this.lastId = master.lastId;
    this.master = undefined;
    step.cell.events.ignore();
    master.end(step);
  }
}
