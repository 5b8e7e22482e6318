/**
 * Remote procedure calls between two threads. Calls arrive in the order in which they were made, and all calls from one
 * task are sent as one batch. Arguments and results are copied, so they must be plain data. An error keeps its class if
 * that class is in the `errors` option.
 */

import { asError } from "@quorate/kernel";
import type { Worker } from "node:worker_threads";

type Methods<T> = { readonly [Name in keyof T]: (...parameters: never[]) => unknown };

/** A proxy for the methods that the other thread serves. */
export interface Remote<T extends Methods<T>> {
  /** Calls a method without waiting for it. */
  tell<Name extends keyof T & string>(name: Name, ...parameters: Parameters<T[Name]>): void;
  /**
   * Calls a method and resolves to its result. Rejects with the method's error, or with the error passed to {@link
   * Channel.close}.
   */
  call<Name extends keyof T & string>(
    name: Name,
    ...parameters: Parameters<T[Name]>
  ): Promise<Awaited<ReturnType<T[Name]>>>;
}

/** A call or a response. A call with the id 0 expects no response. */
type Message =
  | readonly [type: "call", id: number, name: string, parameters: readonly unknown[]]
  | readonly [type: "pause", id: number, gate: SharedArrayBuffer]
  | readonly [type: "result", id: number, value: unknown]
  | readonly [type: "error", id: number, error: PlainError];

export interface PlainError {
  /** Index of the error's class in {@link ChannelOptions.errors}, or -1 if the class is not listed. */
  readonly kind: number;
  readonly fields: object;
}

/** The properties of an error that the other thread gets. */
const ERROR_FIELDS = ["name", "message", "stack", "code", "data", "isPermanent", "address", "inUse"];

export interface ChannelOptions {
  readonly port: Pick<Worker, "postMessage"> & {
    on(event: "message", listener: (messages: readonly Message[]) => void): unknown;
  };
  /** The error classes to preserve between the threads. Both threads must pass the same list. */
  readonly errors: readonly (new (...parameters: never[]) => Error)[];
  /** Called when a method that was invoked with `tell` throws, since there is no caller to report to. */
  readonly onError: (error: unknown) => void;
}

export class Channel {
  private readonly options: ChannelOptions;
  private readonly methods = new Map<string, (...parameters: readonly unknown[]) => unknown>();
  private readonly calls = new Map<number, Record<"resolve" | "reject", (value: never) => void>>();
  private lastId = 0;
  private queue: Message[] = [];
  private closedBy: Error | undefined;

  constructor(options: ChannelOptions) {
    this.options = options;
    options.port.on("message", (messages) => {
      for (const message of messages) if (this.closedBy === undefined) this.receive(message);
    });
  }

  /** Registers methods that the other thread can call. Their names must differ from those registered earlier. */
  serve<T extends Methods<T>>(methods: T): void {
    // The cast is safe because `Remote` type-checks the parameters of each call.
    for (const [name, method] of Object.entries(methods)) this.methods.set(name, method as never);
  }

  remote<T extends Methods<T>>(): Remote<T> {
    return {
      tell: (name, ...parameters) => this.send(["call", 0, name, parameters]),
      call: (name, ...parameters) => this.request((id) => ["call", id, name, parameters]),
    };
  }

  /** Blocks the other thread for as long as the 32-bit number in `gate` is 1. Resolves once that thread is blocked. */
  pause(gate: SharedArrayBuffer): Promise<void> {
    return this.request((id) => ["pause", id, gate]);
  }

  /** Rejects all pending and later calls, and ignores further messages. */
  close(error: Error): void {
    this.closedBy ??= error;
    for (const { reject } of this.calls.values()) reject(error as never);
    this.calls.clear();
  }

  /** Converts an error to plain data, so that it can be passed to the other thread. */
  plain(thrown: unknown): PlainError {
    const error = asError(thrown);
    const names = ERROR_FIELDS.filter((name) => name in error);
    const fields = Object.fromEntries(names.map((name) => [name, Reflect.get(error, name) as unknown]));
    return { kind: this.options.errors.findIndex((each) => error instanceof each), fields };
  }

  /** Rebuilds an error that the other thread converted with {@link plain}. */
  errorOf({ kind, fields }: PlainError): Error {
    const { prototype } = this.options.errors[kind] ?? Error;
    // Set the prototype instead of calling the constructor, because each error class takes different parameters.
    return Object.setPrototypeOf(Object.assign(new Error(), fields), prototype as Error) as Error;
  }

  private request<Result>(messageOf: (id: number) => Message): Promise<Result> {
    if (this.closedBy !== undefined) return Promise.reject(this.closedBy);
    return new Promise((resolve, reject) => {
      this.calls.set(++this.lastId, { resolve, reject });
      this.send(messageOf(this.lastId));
    });
  }

  private send(message: Message): void {
    if (this.closedBy !== undefined || this.queue.push(message) > 1) return;
    queueMicrotask(() => this.flush());
  }

  private flush(): void {
    const { queue } = this;
    this.queue = [];
    if (queue.length > 0) this.options.port.postMessage(queue, []);
  }

  private receive(message: Message): void {
    if (message[0] === "call") return this.run(message[1], message[2], message[3]);
    if (message[0] === "pause") {
      this.send(["result", message[1], undefined]);
      this.flush();
      return void Atomics.wait(new Int32Array(message[2]), 0, 1);
    }
    const call = this.calls.get(message[1]);
    this.calls.delete(message[1]);
    if (message[0] === "result") call?.resolve(message[2] as never);
    else call?.reject(this.errorOf(message[2]) as never);
  }

  private run(id: number, name: string, parameters: readonly unknown[]): void {
    const method = this.methods.get(name)!;
    if (id !== 0) {
      return void new Promise((resolve) => resolve(method(...parameters))).then(
        (value) => this.send(["result", id, value]),
        (error: unknown) => this.send(["error", id, this.plain(error)]),
      );
    }
    try {
      method(...parameters);
    } catch (error) {
      this.options.onError(error);
    }
  }
}
