/** Starts and stops a node within a program. */

import { type CallOptions, FatalReporter, LONGEST_TIMER_MS, QuorateError } from "@quorate/calls";
import { warnOfUnknownVariables } from "@quorate/calls/node";
import { publicError } from "@quorate/host";
import { consoleLog, type Log } from "@quorate/net/log";
import { createLogger, forwardingLogger, type Logger } from "@quorate/net/logging";
import {
  type CompleteSettings,
  finalSettings,
  RunningNode,
  type RunningNodeOptions,
  asTransientError,
} from "@quorate/server";

import { CALL_MS, started } from "../open/lifetime.ts";
import { type NodeOptions, settingsOf } from "./options.ts";

/** Hooks with which `Node` and `Documents` extend the embedded node. */
interface Additions extends Pick<RunningNodeOptions, "ownServices">, Pick<CompleteSettings, "compared"> {
  /** Called before the node starts. The `onError` function stops the node and reports the error to the application. */
  readonly beforeStart?: (node: RunningNode, onError: (error: unknown) => void) => void;
  /** Called once the node serves. The start is complete when its promise resolves. */
  readonly afterStart?: () => Promise<unknown>;
  /** Called before the node stops, to let the application's calls finish for at most `timeoutMs`. */
  readonly drain?: (timeoutMs: number) => Promise<unknown>;
  /** Called once, when the node has stopped or failed. */
  readonly afterStop?: () => unknown;
}

export class Embedded {
  readonly settings: CompleteSettings;
  readonly logger: Log;
  /** The timeout of a call that has none of its own. */
  readonly timeoutMs: number;
  /**
   * The logger of the server's parts. It passes their lines to `logger`, unless the `logLevel` flag asks for JSON
   * lines.
   */
  private readonly serverLogger: Logger;
  private readonly fatal: FatalReporter;
  private readonly stopping = new AbortController();
  /** The node's addresses, by port name. It is empty until the node is serving. */
  private addresses: Readonly<Record<string, string>> = {};
  private additions: Additions = {};
  private starting: Promise<void> | undefined;
  private closing: Promise<void> | undefined;
  /** The running node, or undefined until the cluster has accepted it. */
  private node: RunningNode | undefined;
  /** Why the node has stopped by itself. */
  private failure: Error | undefined;

  /** @throws TypeError or RangeError that names the wrong option. */
  constructor(options: NodeOptions) {
    try {
      this.settings = settingsOf(options);
    } catch (error) {
      throw publicError(error);
    }
    const { name, logLevel } = this.settings;
    const hasJsonLog = options.flags?.["logLevel"] !== undefined;
    this.serverLogger = hasJsonLog ? createLogger(name, logLevel) : forwardingLogger(options.logger ?? consoleLog);
    this.logger = hasJsonLog ? this.serverLogger : (options.logger ?? consoleLog);
    this.timeoutMs = options.timeoutMs ?? CALL_MS;
    this.fatal = new FatalReporter(this.logger, options.onFatal);
    // A node takes no settings from the environment, but it does read the path of the operator token there.
    warnOfUnknownVariables(this.logger);
  }

  get hasBegun(): boolean {
    return this.starting !== undefined;
  }

  get isClosed(): boolean {
    return this.closing !== undefined;
  }

  /** Starts the node, or waits for the start that has begun. If the start fails or is given up, the node is closed. */
  async start(additions: Additions, options: CallOptions): Promise<void> {
    this.checkOpen();
    this.starting ??= this.run(additions);
    await started(this.starting, options, () => this.close(0));
  }

  /** @throws QuorateError `closed` once the node is closing or has failed. */
  checkOpen(): void {
    if (this.isClosed) throw this.closedError("never");
  }

  closedError(outcome: QuorateError["outcome"]): QuorateError {
    const { failure: cause } = this;
    if (cause === undefined) return new QuorateError("closed", "the node has stopped", outcome);
    return new QuorateError("closed", `this member has stopped: ${cause.message}`, outcome, { cause });
  }

  /** @throws RangeError if the node has no such port, or has not started. */
  address(port: string): string {
    if (Object.hasOwn(this.addresses, port)) return this.addresses[port]!;
    throw new RangeError(`the node has no port ${port}, or has not started`);
  }

  close(timeoutMs: number): Promise<void> {
    this.fatal.dismiss();
    this.stopping.abort();
    return (this.closing ??= this.stop(Math.min(timeoutMs, LONGEST_TIMER_MS)));
  }

  private async run(additions: Additions): Promise<void> {
    const { beforeStart, afterStart, ownServices, compared = [] } = (this.additions = additions);
    const { serverLogger: logger, stopping } = this;
    const onWait = (reason: string): void => logger.warn(`waiting for ${reason}`);
    const settings = await finalSettings(this.settings, { onWait, signal: stopping.signal });
    if (settings === undefined || stopping.signal.aborted) throw this.closedError("never");
    const onFatal = (error: unknown): void => void this.fail(publicError(asTransientError(settings, error)));
    const node = new RunningNode({ settings: { ...settings, compared }, logger, ownServices, onFatal });
    this.node = node;
    beforeStart?.(node, onFatal);
    try {
      this.addresses = await node.start();
    } catch (error) {
      throw asTransientError(settings, error);
    }
    await afterStart?.();
    this.checkOpen();
  }

  private async stop(timeoutMs: number): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    const left = (): number => Math.max(0, endMs - performance.now());
    // A node that is stopped in the middle of its start would go on to open its remaining ports and files.
    await Promise.allSettled([this.starting]);
    await this.additions.drain?.(left());
    try {
      await this.node?.stop(left(), left());
    } catch (error) {
      throw publicError(error);
    } finally {
      await this.additions.afterStop?.();
    }
  }

  /**
   * Handles a fatal error: stops the node, so that clients go to other nodes, and tells the application. If the start
   * has failed, `start` reports the error instead.
   */
  private async fail(failure: Error): Promise<void> {
    const [start] = await Promise.allSettled([this.starting]);
    if (start.status === "rejected" || this.failure !== undefined) return;
    this.failure = failure;
    await Promise.allSettled([this.close(0)]);
    this.fatal.report(failure);
  }
}
