/** Messages and calls between simulated hosts. */

import { inspect } from "node:util";

import { type CallOptions, cancelled, checkCall, QuorateError } from "@quorate/calls";

import type { AppProcess } from "./app-process.ts";
import type { Handler, Self } from "./interfaces.ts";

export interface Envelope {
  readonly type: "message" | "call" | "reply";
  readonly body: unknown;
  /** Identifies a call and its reply. It is an object, so that no call after a restart can have the same id. */
  readonly call?: PendingCall;
}

interface PendingCall {
  readonly caller: AppProcess;
  readonly settle: (reply: unknown) => void;
}

const CALL_TIMEOUT_MS = 5000;

export class Messaging {
  private readonly process: AppProcess;
  private handler: Handler | undefined;
  /** The messages that arrived before the host set its handler. */
  private readonly early: [from: string, envelope: Envelope][] = [];

  constructor(process: AppProcess) {
    this.process = process;
    // The cast is safe because hosts are only sent messages by this class.
    process.receive = (from, envelope) => this.receive(from, envelope as Envelope);
  }

  get isListening(): boolean {
    return this.handler !== undefined;
  }

  /** Creates the object for the host's function. Its methods are bound, so that users can destructure it. */
  self(index: number, serve: Self["serve"]): Self {
    const { process } = this;
    return {
      name: process.name,
      index,
      send: (to, message) => this.post(to, { type: "message", body: copy(message) }),
      // The types of messages and replies are the user's own claim, as with `JSON.parse`.
      call: (to, message, options = {}) => this.call(to, message, options) as Promise<never>,
      onMessage: (handler) => this.listen(handler as Handler),
      serve,
      log: (text) => {
        if (process.isAlive) process.world.note(process.name, text);
      },
    };
  }

  private listen(handler: Handler): void {
    this.handler = handler;
    for (const [from, envelope] of this.early.splice(0)) this.process.after(0, () => this.receive(from, envelope));
  }

  private call(to: string, message: unknown, options: CallOptions): Promise<unknown> {
    const { process } = this;
    return new Promise((resolve, reject) => {
      checkCall(options);
      const { signal, timeoutMs = CALL_TIMEOUT_MS } = options;
      const end = (): void => {
        cancel();
        signal?.removeEventListener("abort", onAbort);
      };
      const fail = (error: QuorateError): void => {
        end();
        reject(error);
      };
      const onAbort = (): void => fail(cancelled(signal!, "unknown"));
      const settle = (reply: unknown): void => {
        end();
        resolve(reply);
      };
      this.post(to, { type: "call", body: copy(message), call: { caller: process, settle } });
      const text = `${to} did not reply within ${timeoutMs} ms`;
      const giveUp = (): void => fail(new QuorateError("unavailable", text, "unknown"));
      const cancel = timeoutMs === Infinity ? () => {} : process.after(timeoutMs, giveUp, `times out: ${text}`);
      signal?.addEventListener("abort", onAbort);
    });
  }

  private post(to: string, envelope: Envelope): void {
    const { world, name, isAlive } = this.process;
    if (!isAlive) return;
    if (world.node(to).tolerates === undefined)
      throw new TypeError(`${to} is a node of the cluster; use cluster.connect() to talk to it`);
    if (world.isTraced) {
      const isCut = world.simulation.opensAt(name, to) === Infinity;
      const verb = { message: "sends to", call: "calls", reply: "replies to" }[envelope.type];
      world.note(name, `${verb} ${to}: ${bodyText(envelope)}${isCut ? " (lost)" : ""}`, "message");
    }
    this.process.send(to, envelope);
  }

  private receive(from: string, envelope: Envelope): void {
    const { process, handler } = this;
    const { type, body, call } = envelope;
    if (type === "reply" && call?.caller !== process) return;
    if (type !== "reply" && handler === undefined) return void this.early.push([from, envelope]);
    if (process.world.isTraced) {
      const what = type === "reply" ? "gets the reply of" : "receives from";
      process.world.note(process.name, `${what} ${from}: ${bodyText(envelope)}`, "message");
    }
    if (type === "reply") return call!.settle(body);
    Promise.resolve(handler!(body, from))
      .then((reply) => call && this.post(from, { type: "reply", body: copy(reply), call }))
      .catch((error: unknown) => process.fail(error));
  }
}

/** Formats the content of a message on one line. */
export function bodyText({ body }: Envelope): string {
  const options = { breakLength: Infinity, compact: true, maxArrayLength: 8, maxStringLength: 80 };
  return inspect(body, options).split("\n")[0]!;
}

/**
 * Copies a message, so that sender and receiver share no memory. We copy arrays and plain objects ourselves, because
 * that is several times faster than `structuredClone`, whose results also fail strict comparisons under Jest.
 */
function copy(value: unknown): unknown {
  if (typeof value === "function") throw new TypeError("a message cannot contain a function");
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copy);
  if (Buffer.isBuffer(value)) return Buffer.from(value);
  if (Object.getPrototypeOf(value) !== Object.prototype) return structuredClone(value);
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copy(each)]));
}
