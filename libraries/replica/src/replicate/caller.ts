/**
 * Tracks the commands of one instance of the application until they have results. They go to the leader in order, in
 * batches, with one request in flight at a time.
 *
 * The replicated state holds a "receipt" for each instance: its last executed request, with the answers. A request is
 * resent until it appears there.
 */

import { randomUUID } from "node:crypto";

import { type CallOptions, checkCall, QuorateError } from "@quorate/calls";
import { jsonCopy } from "@quorate/kernel";

import { type Call, Calls } from "../open/calls.ts";
import type { Request } from "./forwarding.ts";
import type { Receipt } from "./edit-machine.ts";
import { BATCH_BYTES, COMMAND_BYTES, WITHDRAWN } from "./runner.ts";

/** The maximum number of commands in a request. */
const BATCH_CALLS = 1000;
/** Delay before a request is first resent. It doubles with each retry, up to the second value. */
const RESEND_MS = 200;
const LONGEST_RESEND_MS = 6400;
export const STOPPED = "the node has stopped";

export interface CallerHooks {
  /** Returns this instance's receipt from the committed state: its last executed request, with the answers. */
  readonly receipt: () => Receipt | undefined;
  /** Sends a request to the leader, which may be this instance. Returns false if no leader is known. */
  readonly send: (request: Pick<Request, "id" | "after" | "commands">) => boolean;
  /** Returns why calls have to wait, if there is a known reason. The error of a call that times out then gives it. */
  readonly advice?: () => string | undefined;
}

interface Queued {
  /** The command as JSON. */
  readonly command: string;
  readonly call: Call;
}

/** The request that is in flight. It contains the commands of the oldest calls. */
interface InFlightRequest {
  readonly id: string;
  readonly batch: readonly Queued[];
  /**
   * The commands of `batch`. The array is shared with the request's pending retries, which so learn of a withdrawal.
   */
  readonly commands: string[];
  /** Number of calls in `batch` that have not given up. */
  waiting: number;
  /**
   * The id of this instance's receipt at the time when this request was last sent. A receipt is the replicated record
   * of an instance's last executed request. The field is undefined if the request was never sent, in which case its
   * commands cannot have run.
   */
  after: string | undefined;
  resendMs: number;
}

export class Caller {
  private readonly hooks: CallerHooks;
  private readonly calls: Calls;
  /** The calls that are in no request yet, oldest first. Some of them may have given up. */
  private readonly queue: Queued[] = [];
  private current: InFlightRequest | undefined;
  private timer: NodeJS.Timeout | undefined;
  private isUpdateDue = false;
  private isClosed = false;

  /** @param timeoutMs - The timeout of a call that has none of its own. */
  constructor(hooks: CallerHooks, timeoutMs: number) {
    this.hooks = hooks;
    this.calls = new Calls(timeoutMs, (at) => this.withdraw(at), hooks.advice);
  }

  execute(given: unknown, options?: CallOptions): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (options !== undefined) checkCall(options);
      if (this.isClosed) throw new QuorateError("closed", STOPPED);
      const command = given === undefined ? "" : JSON.stringify(jsonCopy(given, ["command"]));
      if (Buffer.byteLength(command) > COMMAND_BYTES) {
        throw new QuorateError("refused", `a command may have at most ${COMMAND_BYTES >> 20} MiB`);
      }
      this.queue.push({ command, call: this.calls.add("never", options, resolve, reject) });
      this.wake();
    });
  }

  /**
   * Schedules a pass that resolves answered calls and sends waiting ones. It is deferred, so that calls made in the
   * same tick share one request.
   */
  wake(): void {
    if (this.isUpdateDue) return;
    this.isUpdateDue = true;
    queueMicrotask(() => {
      this.isUpdateDue = false;
      this.update();
    });
  }

  /** Sends the current request again, for example after a leader change. */
  resend(): void {
    const { current } = this;
    if (current === undefined || this.settle(current)) return this.wake();
    const { id, commands, resendMs } = current;
    const after = this.hooks.receipt()?.id ?? "";
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      current.resendMs = Math.min(2 * resendMs, LONGEST_RESEND_MS);
      this.resend();
    }, resendMs);
    if (!this.hooks.send({ id, after, commands })) return;
    current.after = after;
    for (const { call } of current.batch) call.outcome = "unknown";
  }

  /** Resolves when the calls that are waiting now have ended, or after `timeoutMs`. */
  drained(timeoutMs: number): Promise<void> {
    return this.calls.drained(timeoutMs);
  }

  /** Fails all pending and future calls. */
  close(): void {
    this.isClosed = true;
    if (this.current !== undefined) this.settle(this.current);
    this.calls.rejectAll((outcome) => new QuorateError("closed", STOPPED, outcome));
  }

  private update(): void {
    const { current, queue } = this;
    if (current !== undefined) {
      if (this.settle(current)) return this.wake();
      // Each request names our current receipt (the record of our last executed request), and runs only if that is
      // still current. It no longer is, because an older request took effect or this instance caught up. So send the
      // request again with the new receipt's id.
      if (current.after !== undefined && current.after !== (this.hooks.receipt()?.id ?? "")) this.resend();
      return;
    }
    const batch: Queued[] = [];
    let [taken, bytes] = [0, 0];
    while (taken < queue.length && batch.length < BATCH_CALLS && bytes < BATCH_BYTES) {
      const next = queue[taken++]!;
      if (!next.call.isWaiting) continue;
      next.call.request = batch.push(next) - 1;
      bytes += next.command.length;
    }
    queue.splice(0, taken);
    if (batch.length === 0) return;
    const commands = batch.map(({ command }) => command);
    this.current = { id: randomUUID(), batch, commands, waiting: batch.length, after: undefined, resendMs: RESEND_MS };
    this.resend();
  }

  /**
   * If the request's answers have been committed, resolves its calls and returns true. If only some of its commands
   * were executed, the rest go into the next request.
   */
  private settle({ id, batch }: InFlightRequest): boolean {
    const receipt = this.hooks.receipt();
    if (receipt?.request !== id) return false;
    this.end();
    for (const [at, answer] of receipt.answers.entries()) {
      const { call } = batch[at]!;
      if ("error" in answer) call.reject(new QuorateError("refused", answer.error));
      // Copy the result, because it is part of the replicated state, which the application must not change.
      else call.resolve(jsonCopy(answer.result, []));
    }
    const rest = batch.slice(receipt.answers.length);
    for (const { call } of rest) [call.outcome, call.request] = ["never", undefined];
    this.queue.unshift(...rest);
    return true;
  }

  /**
   * Keeps the command of a call that has given up out of all further retries. The other commands keep their places,
   * because the answers may still come from a copy of the request that was sent earlier.
   *
   * A request that all its calls have left may still take effect, but never after a later request. That is because each
   * request names the last executed one, and is rejected if another has run since.
   */
  private withdraw(at: number): void {
    const current = this.current!;
    current.commands[at] = WITHDRAWN;
    if (--current.waiting > 0) return;
    this.end();
    this.wake();
  }

  private end(): void {
    clearTimeout(this.timer);
    this.current = undefined;
  }
}
