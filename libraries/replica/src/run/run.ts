/** Runs one protocol `Process` on the same driver that a node uses, behind a promise-based API. */

import {
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  detached,
  FatalReporter,
  QuorateError,
} from "@quorate/calls";
import { createPortableNode, HOST_OPTIONS, type HostOptions, publicError, soon } from "@quorate/host/portable";
import {
  checkFunction,
  checkOptionNames,
  type Codec,
  type OptionNames,
  type Process,
  type Vocabulary,
} from "@quorate/kernel";
import { consoleLog, type Log } from "@quorate/net/log";

import { Calls } from "../open/calls.ts";
import { CALL_MS, CLOSE_MS, started } from "../open/lifetime.ts";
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
  /** Cancels `run` if it aborts before the member has started. Afterwards it has no effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long a request waits for its reply, in milliseconds. Default 10,000. It does not limit `run` itself, because a
   * long log may take long to load.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Receives each `ctx.output` of the process, in order and outside of any step. It is never called before `run` has
   * resolved. It may be `async`, but the next output does not wait for it. If it throws or rejects, the member stops
   * and calls `onFatal`, because the process may wait for that output's effect, as a transaction does for its `settle`.
   */
  readonly onOutput?: NoInfer<(output: V["Output"], member: RunningProcess<V, P>) => unknown> | undefined;
  /**
   * Receives each `ctx.note` of the process, in the same way as `onOutput`. Notes are meant for logs and metrics, so if
   * it fails, the error is only logged.
   */
  readonly onNote?: NoInfer<(note: V["Note"]) => unknown> | undefined;
  /**
   * Called if this member has stopped by itself: a handler or `onOutput` has thrown, its disk has failed, or another
   * member has refused it. All further requests reject as `closed`. The error also goes to the `logger`, and is never
   * thrown. Without `onFatal`, a program that runs out of work and has not closed the member ends with the status 1.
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
   * @throws QuorateError `unavailable` if there is no reply within `timeoutMs`, `cancelled`, or `closed` if the member
   * stops. Its `outcome` is `unknown` if the process has received the request, which may then still take effect.
   * @example
   * const { tx } = await member.request({ type: "begin" });
   */
  request(request: V["Request"], options?: CallOptions): Promise<V["Response"]>;
  /**
   * Waits up to `timeoutMs` (default 1000) for the replies to pending requests. Then it stops the process, and releases
   * its port and its storage.
   *
   * @throws TypeError or RangeError for a wrong option. An error of the transport or the storage goes to the `logger`.
   * @example
   * await member.close();
   */
  close(options?: CloseOptions): Promise<void>;
  /** The same as {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** All option names, for detecting misspelled options. The type makes the compiler check that the list is complete. */
const OPTIONS: OptionNames<RunOptions<Vocabulary>> = {
  ...HOST_OPTIONS,
  process: true,
  codecs: true,
  signal: true,
  timeoutMs: true,
  onOutput: true,
  onNote: true,
  onFatal: true,
};

const PROCESS_ID = 1;
/** The driver's response to requests that are pending when it stops. No process can reply with it. */
const STOPPED = Symbol("stopped");

const NO_RECORDS: Codec<never> = { write: lacksRecords, read: lacksRecords };

/**
 * Starts one member of a cluster in which every member runs the same process. It recovers the process from its records
 * and connects to the other members, by default over TCP and with a write-ahead log in `dataDir`. The driver is the one
 * that Quorate's server uses, and keeps the contract in the package's `PROTOCOL.md`.
 *
 * It resolves without waiting for the other members. On a new disk, a process with records exchanges its first messages
 * only after all members have met and founded the cluster, or after a member of an existing cluster has taken it in.
 *
 * @throws TypeError or RangeError that names a wrong option or an `async` handler.
 * @throws QuorateError `address` if the port is in use, `storage` if the storage is in use, is damaged or belongs to
 *   another member, `refused` if another member does not accept this one, or `cancelled`.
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
  checkCall(options, OPTIONS);
  const { name, codecs, onOutput, onNote, signal, timeoutMs = CALL_MS, logger = consoleLog } = options;
  const process = checkedProcess<V>(options.process);
  checkCodecs(codecs, process);
  if (onOutput !== undefined) checkFunction("onOutput", onOutput);
  if (onNote !== undefined) checkFunction("onNote", onNote);
  const fatal = new FatalReporter(logger, options.onFatal);
  const callbacks = new Callbacks(logger);
  const calls = new Calls(
    timeoutMs,
    (id) => driver.forget(id),
    () => "the process has not replied",
  );
  const closedError = (outcome: QuorateError["outcome"]) => new QuorateError("closed", `${name} has stopped`, outcome);
  let closing: Promise<void> | undefined;
  const close = (waitMs: number): Promise<void> => {
    fatal.dismiss();
    return (closing ??= calls.drained(waitMs).then(() => {
      calls.rejectAll(closedError);
      return node.stop();
    }));
  };
  const fail = (cause: unknown): void =>
    void close(0).then(() => callbacks.add(() => fatal.report(publicError(cause))));
  // Once the member is stopping, the requests of `onOutput` are rejected, and there is nothing left to stop.
  const onOutputError = (error: unknown): void => (closing === undefined ? fail(error) : callbacks.onError(error));
  const isPersistent = codecs.records !== undefined && codecs.mayForget !== true;
  const node = await createPortableNode(options, fail, isPersistent);
  const driver = node.host<V>({
    group: PROCESS_ID,
    name,
    process,
    messages: codecs.messages,
    records: codecs.records ?? NO_RECORDS,
    onOutput: (output) => onOutput && callbacks.add(() => onOutput(output, member), onOutputError),
    onNote: (note) => onNote && callbacks.add(() => onNote(note)),
    onError: callbacks.onError,
    stopped: STOPPED,
  });
  const member: RunningProcess<V, P> = {
    name,
    process: options.process,
    get isRunning() {
      return closing === undefined;
    },
    request: (request, callOptions) =>
      new Promise((resolve, reject) => {
        if (callOptions !== undefined) checkCall(callOptions);
        if (process.onRequest === undefined)
          throw new TypeError("this process has no onRequest, so it takes no requests");
        if (closing !== undefined) throw closedError("never");
        const call = calls.add("unknown", callOptions, resolve, reject);
        call.request = driver.request(request, (response) => {
          if (response === STOPPED) call.reject(closedError("unknown"));
          else call.resolve(response);
        });
      }),
    close: async (closeOptions = {}) => close(closeTimeout(closeOptions, CLOSE_MS)),
    [Symbol.asyncDispose]: () => close(CLOSE_MS),
  };
  const starting = detached(() => node.start());
  await started(starting, { signal }, () => close(0));
  callbacks.start();
  return member;
}

/**
 * Runs the application's callbacks in order, and never within a protocol step, so that their errors cannot leave a step
 * half done.
 */
class Callbacks {
  /** Calls that wait until `run` has resolved, because the application's callbacks may refer to its result. */
  private early: (() => void)[] | undefined = [];
  readonly onError: (error: unknown) => void;

  constructor(logger: Log) {
    this.onError = (err) => logger.error({ err }, "a callback of the application has failed");
  }

  add(call: () => unknown, onError: (error: unknown) => void = this.onError): void {
    if (this.early !== undefined) return void this.early.push(() => this.add(call, onError));
    detached(() => void Promise.resolve().then(call).catch(onError));
  }

  start(): void {
    soon(() => {
      const { early = [] } = this;
      this.early = undefined;
      for (const add of early) add();
    });
  }
}

function checkCodecs<V extends Vocabulary>(codecs: Partial<Codecs<V>> = {}, process: Process<V>): void {
  checkOptionNames(codecs, { messages: true, records: true, mayForget: true }, "codecs");
  const { messages, records } = codecs;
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
