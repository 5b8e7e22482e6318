/** Runs one protocol `Process` on the same driver that a node uses, behind a promise-based API. */

import { QuorateError } from "@quorate/calls";
import { createPortableNode, type Driver, HOST_OPTIONS, type HostOptions, soon } from "@quorate/host/portable";
import type { Codec, Process, Vocabulary } from "@quorate/kernel";
import { checkOptionNames } from "@quorate/kernel";

import { checkedProcess } from "./checked-process.ts";

/** The codecs for a process's messages and records. The built-in protocols export their own, such as `commitCodecs`. */
export interface Codecs<V extends Vocabulary> {
  readonly messages: Codec<V["Message"]>;
  /**
   * The codec for records. Only a process that calls `ctx.persist` needs one, and it then also needs `dataDir` or
   * `storage`.
   */
  readonly records?: Codec<V["Record"]> | undefined;
  /**
   * Declares that the process stays correct when it loses its records, as a cache does. A member may then run without a
   * disk, or come back with an empty one. Without this option, the other members refuse a member that has lost its
   * records, because it may have forgotten promises that it made.
   */
  readonly mayForget?: boolean | undefined;
}

export interface RunOptions<V extends Vocabulary, P = Process<V>> extends HostOptions {
  /** A new instance of the process. Its handlers must be synchronous. */
  readonly process: P & Process<V>;
  readonly codecs: Codecs<NoInfer<V>>;
  /**
   * Receives each `ctx.output` of the process, in order and outside of any step. It is never called before `run` has
   * resolved. It may be `async`, but the next output does not wait for it. If it fails, the error is printed.
   */
  readonly onOutput?: NoInfer<(output: V["Output"], member: RunningProcess<V, P>) => unknown> | undefined;
  /**
   * Receives each `ctx.note` of the process, under the same rules as `onOutput`. Notes are meant for logs and metrics.
   */
  readonly onNote?: NoInfer<(note: V["Note"]) => unknown> | undefined;
  /**
   * Called if this member has stopped by itself: a handler has thrown, its disk has failed, or another member has refused
   * it. All further requests reject as `closed`. By default the error is printed. It is never thrown.
   */
  readonly onFatal?: ((error: Error) => void) | undefined;
}

/** One member of a cluster that runs a process. */
export interface RunningProcess<V extends Vocabulary, P = Process<V>> {
  readonly name: string;
  /** The instance that was passed to `run`. Read its state, but change it only through {@link request}. */
  readonly process: P;
  /** False after {@link close}, and after an error has stopped the member. */
  readonly isRunning: boolean;
  /**
   * Passes a request to the process's `onRequest`, and resolves to its reply.
   *
   * @throws QuorateError `unavailable` if there is no reply within `timeoutMs` (default 10,000), or `closed` if the member
   * stops. Its `outcome` is `unknown` if the process has received the request, which may then still take effect.
   * @example
   * const { tx } = await member.request({ type: "begin" });
   */
  request(request: V["Request"], options?: { readonly timeoutMs?: number | undefined }): Promise<V["Response"]>;
  /**
   * Stops the process, and releases its port and its storage. It may be called twice.
   *
   * @throws Nothing, because an error of the transport or the storage goes to the `logger`.
   * @example
   * await member.close();
   */
  close(): Promise<void>;
}

/** All option names, for detecting misspelled options. The type makes the compiler check that the list is complete. */
const OPTIONS: Record<keyof RunOptions<Vocabulary>, true> = {
  ...HOST_OPTIONS,
  process: true,
  codecs: true,
  onOutput: true,
  onNote: true,
  onFatal: true,
};

const PROCESS_ID = 1;
const DEFAULT_TIMEOUT_MS = 10_000;
/** The longest delay that `setTimeout` accepts. With a longer one it fires immediately. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;
/** The driver's response to requests that are pending when it stops. No process can reply with it. */
const STOPPED = Symbol("stopped");

const NO_RECORDS: Codec<never> = { write: lacksRecords, read: lacksRecords };

/**
 * Starts one member of a cluster in which every member runs the same process. It recovers the process from its records and
 * connects to the other members, by default over TCP and with a write-ahead log in `dataDir`. The driver is the one that
 * Quorate's server uses, and keeps the contract in the package's `PROTOCOL.md`.
 *
 * It resolves without waiting for the other members. On a new disk, a process with records exchanges its first messages only after a
 * majority of the founders has confirmed that they know no earlier disk of this member.
 *
 * @throws Error that names a wrong option or an `async` handler; that the port or the storage is in use; that the storage is
 * damaged or belongs to another member; or that another member has refused this one.
 * @example
 * const member = await run({
 *   name: "a",
 *   members: { a: "127.0.0.1:7001", b: "127.0.0.1:7002" },
 *   dataDir: "data/a",
 *   process: new TwoPhaseCommit(),
 *   codecs: commitCodecs,
 *   onOutput: (output) => console.log(output),
 * });
 */
export async function run<V extends Vocabulary, P = Process<V>>(
  options: RunOptions<V, P>,
): Promise<RunningProcess<V, P>> {
  checkOptionNames(options, OPTIONS);
  const { name, codecs, onOutput, onNote, onFatal = printFatal } = options;
  const process = checkedProcess<V>(options.process);
  checkCodecs(codecs, process);
  let isRunning = true;
  const callbacks = new Callbacks();
  const close = (): Promise<void> => {
    isRunning = false;
    return node.stop();
  };
  const fail = (cause: unknown): void => {
    const error = cause instanceof Error ? cause : new Error(String(cause));
    void close().then(() => callbacks.add(() => onFatal(error)));
  };
  const isPersistent = codecs.records !== undefined && codecs.mayForget !== true;
  const node = await createPortableNode(options, fail, isPersistent);
  const driver = node.host<V>({
    group: PROCESS_ID,
    name,
    process,
    messages: codecs.messages,
    records: codecs.records ?? NO_RECORDS,
    onOutput: (output) => onOutput && callbacks.add(() => onOutput(output, member)),
    onNote: (note) => onNote && callbacks.add(() => onNote(note)),
    onError: printFailure,
    stopped: STOPPED,
  });
  const member: RunningProcess<V, P> = {
    name,
    process: options.process,
    get isRunning() {
      return isRunning;
    },
    async request(request, { timeoutMs = DEFAULT_TIMEOUT_MS } = {}) {
      if (process.onRequest === undefined)
        throw new TypeError("this process has no onRequest, so it takes no requests");
      if (!isRunning) throw new QuorateError("closed", `${name} has stopped`);
      return ask(driver, request, timeoutMs);
    },
    close,
  };
  await node.start();
  callbacks.start();
  return member;
}

function ask<V extends Vocabulary>(
  driver: Driver<V>,
  request: V["Request"],
  timeoutMs: number,
): Promise<V["Response"]> {
  if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be a positive number, but is ${timeoutMs}`);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => {
        driver.forget(id);
        reject(new QuorateError("unavailable", `the process has not replied within ${timeoutMs} ms`, "unknown"));
      },
      Math.min(timeoutMs, MAX_TIMEOUT_MS),
    );
    const id = driver.request(request, (response) => {
      clearTimeout(timer);
      if (response === STOPPED) reject(new QuorateError("closed", `${driver.self} has stopped`, "unknown"));
      else resolve(response);
    });
  });
}

/**
 * Runs the application's callbacks in order, and never within a protocol step, so that their errors cannot stop the
 * member.
 */
class Callbacks {
  /** Calls that wait until `run` has resolved, because the application's callbacks may refer to its result. */
  private early: (() => unknown)[] | undefined = [];

  add(call: () => unknown): void {
    if (this.early !== undefined) return void this.early.push(call);
    Promise.resolve().then(call).catch(printFailure);
  }

  start(): void {
    soon(() => {
      const { early = [] } = this;
      this.early = undefined;
      for (const call of early) this.add(call);
    });
  }
}

function checkCodecs<V extends Vocabulary>({ messages, records }: Partial<Codecs<V>> = {}, process: Process<V>): void {
  if (!isCodec(messages) || (records !== undefined && !isCodec(records))) {
    throw new TypeError("`codecs` must say how to encode messages and records: { messages: json(), records: json() }");
  }
  if (process.recover !== undefined && records === undefined) lacksRecords();
}

function isCodec(codec: Codec<unknown> | undefined): boolean {
  return typeof codec?.write === "function" && typeof codec.read === "function";
}

function lacksRecords(): never {
  throw new TypeError("this process persists records, so it needs `codecs.records`, and `dataDir` or `storage`");
}

function printFatal(error: Error): void {
  console.error("quorate: this member has stopped:", error);
}

function printFailure(error: unknown): void {
  console.error("quorate: a callback of the application has failed:", error);
}
