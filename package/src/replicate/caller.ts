/**
 * Tracks the commands of one instance of the application until they have results. They go to the leader in order, in
 * batches, with one request in flight at a time.
 *
 * The replicated state holds a "receipt" for each instance: its last executed request, with the answers. A request is
 * resent until it appears there.
 */

import { randomUUID } from "node:crypto";

import { QuorateError } from "@quorate/client";
import { jsonCopy } from "@quorate/kernel";

import type { Request } from "./forwarding.ts";
import type { Receipt } from "./json-machine.ts";
import { BATCH_BYTES, COMMAND_BYTES } from "./runner.ts";

/** The maximum number of commands in a request. */
const BATCH_CALLS = 1000;
/** How long a command may wait to be sent, and how long a request may wait for its answers. */
const TIMEOUT_MS = 10_000;
/** Delay before a request is first resent. It doubles with each retry. */
const RESEND_MS = 200;
const STOPPED = "the node has stopped";

export interface CallerLinks {
  /** Returns this instance's receipt from the committed state: its last executed request, with the answers. */
  readonly receipt: () => Receipt | undefined;
  /** Sends a request to the leader, which may be this instance. Returns false if no leader is known. */
  readonly send: (request: Pick<Request, "id" | "after" | "commands">) => boolean;
}

interface Call {
  /** The command as JSON. */
  readonly command: string;
  readonly deadlineMs: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** The request that is in flight. It contains the commands of the oldest calls. */
interface Current {
  readonly id: string;
  readonly commands: readonly string[];
  readonly deadlineMs: number;
  /**
   * The id of this instance's receipt at the time when this request was last sent. A receipt is the replicated record
   * of an instance's last executed request. The field is undefined if the request was never sent, in which case its
   * commands cannot have run.
   */
  after: string | undefined;
  resendMs: number;
}

export class Caller {
  private readonly links: CallerLinks;
  /** The calls without an answer, oldest first. */
  private readonly calls: Call[] = [];
  private current: Current | undefined;
  private timer: NodeJS.Timeout | undefined;
  private isUpdateDue = false;
  private isClosed = false;

  constructor(links: CallerLinks) {
    this.links = links;
  }

  execute(given: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw new QuorateError("closed", STOPPED);
      const command = given === undefined ? "" : JSON.stringify(jsonCopy(given, ["command"]));
      if (Buffer.byteLength(command) > COMMAND_BYTES) {
        throw new QuorateError("refused", `a command may have at most ${COMMAND_BYTES >> 20} MiB`);
      }
      this.calls.push({ command, deadlineMs: performance.now() + TIMEOUT_MS, resolve, reject });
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
    const { id, commands, deadlineMs, resendMs } = current;
    const after = this.links.receipt()?.id ?? "";
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.onTimer(current), Math.min(resendMs, deadlineMs - performance.now()));
    if (this.links.send({ id, after, commands })) current.after = after;
  }

  /** Fails all pending and future calls. */
  close(): void {
    this.isClosed = true;
    const { current } = this;
    if (current !== undefined && !this.settle(current)) this.giveUp(current, "closed", STOPPED);
    for (const { reject } of this.calls.splice(0)) reject(new QuorateError("closed", STOPPED));
  }

  private update(): void {
    const { current, calls } = this;
    if (current !== undefined) {
      if (this.settle(current)) return this.wake();
      // Each request names our current receipt (the record of our last executed request), and runs only if that is
      // still current. It no longer is, because an older request took effect or this instance caught up. So send the
      // request again with the new receipt's id.
      if (current.after !== undefined && current.after !== (this.links.receipt()?.id ?? "")) this.resend();
      return;
    }
    const nowMs = performance.now();
    while (calls.length > 0 && calls[0]!.deadlineMs <= nowMs) {
      calls.shift()!.reject(new QuorateError("unavailable", `not sent within ${TIMEOUT_MS} ms`));
    }
    if (calls.length === 0) return;
    const commands: string[] = [];
    let bytes = 0;
    for (const { command } of calls) {
      bytes += command.length;
      if (commands.push(command) === BATCH_CALLS || bytes >= BATCH_BYTES) break;
    }
    this.current = {
      id: randomUUID(),
      commands,
      deadlineMs: nowMs + TIMEOUT_MS,
      after: undefined,
      resendMs: RESEND_MS,
    };
    this.resend();
  }

  private onTimer(current: Current): void {
    current.resendMs *= 2;
    if (performance.now() < current.deadlineMs) return this.resend();
    const reason = current.after === undefined ? "no leader was elected" : "no majority has stored the command";
    if (!this.settle(current)) this.giveUp(current, "unavailable", `${reason} within ${TIMEOUT_MS} ms`);
    this.wake();
  }

  /**
   * If the request's answers have been committed, resolves its calls and returns true. If only some of its commands
   * were executed, the rest go into the next request.
   */
  private settle(current: Current): boolean {
    const receipt = this.links.receipt();
    if (receipt?.request !== current.id) return false;
    for (const [at, { resolve, reject }] of this.end(receipt.answers.length).entries()) {
      const answer = receipt.answers[at]!;
      if ("error" in answer) reject(new QuorateError("refused", answer.error));
      // Copy the result, because it is part of the replicated state, which the application must not change.
      else resolve(jsonCopy(answer.result, []));
    }
    return true;
  }

  /**
   * Fails the calls of the request in flight. If the request was already sent, it may still take effect, but never
   * after a later request. That is because each request names the last executed one, and is rejected if another has run
   * since.
   */
  private giveUp({ commands, after }: Current, code: QuorateError["code"], reason: string): void {
    const outcome = after === undefined ? "never" : "unknown";
    for (const { reject } of this.end(commands.length)) reject(new QuorateError(code, reason, outcome));
  }

  /** Ends the current request, and removes its first `count` calls. */
  private end(count: number): readonly Call[] {
    clearTimeout(this.timer);
    this.current = undefined;
    return this.calls.splice(0, count);
  }
}
