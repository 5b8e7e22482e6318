/**
 * The commands of one instance that wait for their results. They go to the leader in their order, as one request at a
 * time, which is repeated until the instance's receipt in the replicated state has the answers.
 */

import { randomUUID } from "node:crypto";

import { QuorateError } from "@quorate/client";
import { jsonCopy } from "@quorate/kernel";

import type { Request } from "./forwarding.ts";
import type { Receipt } from "./json-machine.ts";
import { BATCH_BYTES, COMMAND_BYTES } from "./runner.ts";

/** The most commands in a request. */
const BATCH_CALLS = 1000;
/** Time for which a command waits to be sent, and for which a request waits for its answers. */
const TIMEOUT_MS = 10_000;
/** Time after which a request is first sent again. It doubles with each repetition. */
const RESEND_MS = 200;
const STOPPED = "the node has stopped";

export interface CallerLinks {
  /** This instance's receipt in the committed state. */
  readonly receipt: () => Receipt | undefined;
  /** Passes a request to whoever runs it. Returns false if no leader is known. */
  readonly send: (request: Pick<Request, "id" | "after" | "commands">) => boolean;
}

interface Call {
  /** The command as JSON. */
  readonly command: string;
  readonly deadlineMs: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** The request that is under way. It consists of the first calls. */
interface Current {
  readonly id: string;
  readonly commands: readonly string[];
  readonly deadlineMs: number;
  /** The `after` of the copy that was last sent. Undefined if none was sent, so that the commands cannot have run. */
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

  /** Looks at the receipt and the calls soon. The calls of one turn of the event loop then share a request. */
  wake(): void {
    if (this.isUpdateDue) return;
    this.isUpdateDue = true;
    process.nextTick(() => {
      this.isUpdateDue = false;
      this.update();
    });
  }

  /** Sends the current request again, as after a change of the leader. */
  resend(): void {
    const { current } = this;
    if (current === undefined || this.settle(current)) return this.wake();
    const { id, commands, deadlineMs, resendMs } = current;
    const after = this.links.receipt()?.id ?? "";
    clearTimeout(this.timer);
    this.timer = setTimeout(
      () => this.onTimer(current),
      Math.min(resendMs, deadlineMs - performance.now()),
    );
    if (this.links.send({ id, after, commands })) current.after = after;
  }

  /** Fails all calls that wait, and all later ones. */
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
      // An older request of this instance has taken effect, or the instance has caught up. The copies sent so far can never run.
      if (current.after !== undefined && current.after !== (this.links.receipt()?.id ?? ""))
        this.resend();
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
    const reason =
      current.after === undefined ? "no leader was elected" : "no majority has stored the command";
    if (!this.settle(current))
      this.giveUp(current, "unavailable", `${reason} within ${TIMEOUT_MS} ms`);
    this.wake();
  }

  /** Answers the calls if the receipt is for this request. Commands that the runner has left over go into the next one. */
  private settle(current: Current): boolean {
    const receipt = this.links.receipt();
    if (receipt?.request !== current.id) return false;
    for (const [at, { resolve, reject }] of this.end(receipt.answers.length).entries()) {
      const answer = receipt.answers[at]!;
      if ("error" in answer) reject(new QuorateError("refused", answer.error));
      // The receipt is part of the replicated state, which the application must not change.
      else resolve(jsonCopy(answer.result, []));
    }
    return true;
  }

  /** A request that was sent may still take effect, but not after a later one, whose execution replaces the receipt. */
  private giveUp({ commands, after }: Current, code: QuorateError["code"], reason: string): void {
    const outcome = after === undefined ? "never" : "unknown";
    for (const { reject } of this.end(commands.length))
      reject(new QuorateError(code, reason, outcome));
  }

  /** Ends the current request, and removes its first `count` calls. */
  private end(count: number): readonly Call[] {
    clearTimeout(this.timer);
    this.current = undefined;
    return this.calls.splice(0, count);
  }
}
