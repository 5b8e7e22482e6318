/** Records histories during a test, in the format of the checker. */

import { checkOptionNames, type OptionNames } from "@quorate/kernel";

import type { Operation, Request, Status } from "./history.ts";
import type { Value } from "./models/key-value.ts";

/** The result of a get or a cas; empty for other operations. */
export interface Answer {
  readonly value?: Value;
  readonly result?: boolean;
}

const ANSWER_FIELDS: OptionNames<Answer> = { value: true, result: true };

/** Identifies a recorded operation. Pass it once to `complete`, `fail` or `info`. */
export interface Token {
  readonly operation: number;
}

/**
 * Records operations. The caller gives the times, all from one clock (virtual time, or a counter):
 * `call` before the request is sent, `ret` after the response is received. Operations that are
 * never ended have an unknown outcome.
 *
 * @example
 * const recorder = new Recorder();
 * const token = recorder.invoke("ada", { type: "put", key: "k", value: "1" }, 0);
 * recorder.complete(token, 5);
 * judge(recorder.history()).verdict; // "linearizable"
 */
export class Recorder {
  private readonly operations: Operation[] = [];
  private readonly ended = new Set<number>();
  /** For each client, how many of its writes have ended with an unknown outcome. */
  private readonly lost = new Map<string, number>();

  /** Records that a client is about to send a request. */
  invoke(client: string, request: Request, call: number): Token {
    const lost = this.lost.get(client) ?? 0;
    const name = lost === 0 ? client : `${client}+${lost}`;
    this.operations.push({ client: name, ...request, call });
    return { operation: this.operations.length - 1 };
  }

  /** Records that the response was received. A compare-and-swap whose comparison failed also counts as completed. */
  complete(token: Token, ret: number, answer: Answer = {}): void {
    checkOptionNames(answer, ANSWER_FIELDS, "answer");
    this.end(token, "ok", ret, answer);
  }

  /** Records that the operation definitely had no effect and never will. */
  fail(token: Token, ret: number): void {
    this.end(token, "fail", ret, {});
  }

  /**
   * Records that an operation's outcome is unknown, for example after a timeout or a lost connection. If it was a
   * write, it may still take effect at any time. So the client's later operations are recorded under a new client name.
   */
  info(token: Token): void {
    const { client, type } = this.operations[token.operation]!;
    const name = String(client).replace(/\+\d+$/, "");
    if (type !== "get") this.lost.set(name, (this.lost.get(name) ?? 0) + 1);
    this.end(token, "info", null, {});
  }

  /** All operations so far, ordered by call. */
  history(): readonly Operation[] {
    return [...this.operations];
  }

  /** The operations as text, one per line. */
  text(): string {
    return this.operations.map((operation) => `${JSON.stringify(operation)}\n`).join("");
  }

  private end({ operation: at }: Token, status: Status, ret: number | null, answer: Answer): void {
    const operation = this.operations[at]!;
    if (this.ended.has(at)) throw new TypeError("this operation has already ended");
    if (ret !== null && !(ret >= operation.call))
      throw new RangeError(`the operation was called at ${operation.call}, so it cannot return at ${ret}`);
    this.ended.add(at);
    // The cast relies on the caller to pass a result that matches the request's type.
    this.operations[at] = { ...operation, ...answer, ret, status } as Operation;
  }
}
