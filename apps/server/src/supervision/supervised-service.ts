/**
 * Runs one service and restarts it when it fails. A service that throws or cannot start is closed, and is started again
 * from its data on disk after a pause that grows with each failure. The rest of the node keeps running.
 */

import { isError } from "@quorate/kernel";
import { pause } from "@quorate/calls";
import type { Node } from "@quorate/host";
import { type Address, ListenError } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";
import type { PreparedService, Service } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

export interface SupervisedOptions {
  readonly definition: Service;
  readonly node: Pick<Node, "suspend" | "resume">;
  readonly logger: Logger;
  /** Creates a new instance of the service. The instance calls `fail` if it fails. */
  readonly prepare: (fail: (error: unknown) => void) => Promise<PreparedService>;
  /** Resolves when the node has started. */
  readonly started: Promise<void>;
  readonly onServing: (addresses: Readonly<Record<string, Address>>) => void;
  /**
   * Called when the service has failed.
   * @param pauseMs - Time until the restart, or undefined if the service stays stopped.
   */
  readonly onFailed: (error: unknown, pauseMs: number | undefined) => void;
}

const FIRST_PAUSE_MS = 250;
/**
 * The longest pause before a failed service is restarted. A service that stays up for this long has its backoff reset.
 */
const MAX_PAUSE_MS = 60_000;

/** One run of the service, which lasts from `prepare` until it fails or stops. */
interface Run {
  readonly startedMs: number;
  service?: PreparedService;
  hasFailed?: true;
}

export class SupervisedService {
  readonly definition: Service;
  /** The ids of the service's protocol processes (its groups) on the node. */
  readonly ids: readonly number[];
  /** The service's last error. It is cleared when the service serves again. */
  failure: { readonly error: unknown } | undefined;
  failureCount = 0;
  private readonly options: SupervisedOptions;
  private readonly stopping = new AbortController();
  private run: Run = { startedMs: 0 };
  /** The startup step that is in progress. A failed service is closed only after this step has finished. */
  private starting: Promise<unknown> = Promise.resolve();
  private restarting: Promise<void> = Promise.resolve();
  private pauseMs = FIRST_PAUSE_MS;

  constructor(options: SupervisedOptions) {
    const { groupId, groupCount = 1 } = options.definition;
    this.options = options;
    this.definition = options.definition;
    this.ids = Array.from({ length: groupCount }, (_, at) => groupId + at);
  }

  /** The running service. Undefined before {@link prepare}, and between a failure and the next start. */
  get service(): PreparedService | undefined {
    return this.run.hasFailed ? undefined : this.run.service;
  }

  /**
   * Creates the service.
   * @throws if its settings are wrong, which a restart would not fix.
   */
  async prepare(): Promise<void> {
    const run: Run = { startedMs: performance.now() };
    this.run = run;
    run.service = await this.options.prepare((error) => {
      if (this.run === run) this.fail(error);
    });
    if (this.stopping.signal.aborted) await run.service.close(0);
  }

  /**
   * Opens the service's ports for the first time. Most errors lead to a restart.
   * @throws ListenError or ServerError, which a restart would not fix.
   */
  async listen(): Promise<void> {
    const listening = this.serve();
    this.starting = listening.catch(() => {});
    await listening.catch((error: unknown) => {
      if (error instanceof ListenError || error instanceof ServerError) throw error;
      this.fail(error);
    });
  }

  fail(error: unknown): void {
    const { run, stopping } = this;
    if (run.hasFailed) return;
    run.hasFailed = true;
    this.options.node.suspend(this.ids);
    if (stopping.signal.aborted) return;
    this.failure = { error };
    this.failureCount++;
    if (performance.now() - run.startedMs > MAX_PAUSE_MS) this.pauseMs = FIRST_PAUSE_MS;
    const isPermanent = isError(error) && "isPermanent" in error && !!error.isPermanent;
    this.options.onFailed(error, isPermanent ? undefined : this.pauseMs);
    this.restarting = this.restart(isPermanent);
  }

  /** Closes the service for good. */
  async close(graceMs: number): Promise<void> {
    this.stopping.abort();
    // Close the service first. A restart in progress may be waiting for the service to become ready, and only `close`
    // ends that wait.
    await this.service?.close(graceMs);
    await this.restarting;
  }

  private async serve(): Promise<void> {
    const addresses = await this.service?.listen();
    if (addresses === undefined || this.run.hasFailed) return;
    if (this.failure !== undefined) this.options.logger.info("serves again");
    this.failure = undefined;
    this.options.onServing(addresses);
  }

  private async restart(isPermanent: boolean): Promise<void> {
    const { logger, started } = this.options;
    const { signal } = this.stopping;
    await this.starting;
    await this.run.service?.close(0).catch((error: unknown) => {
      logger.error({ err: error }, "the failed service cannot be closed");
    });
    delete this.run.service;
    if (isPermanent) return;
    await pause(this.pauseMs, { signal });
    this.pauseMs = Math.min(2 * this.pauseMs, MAX_PAUSE_MS);
    await started;
    if (signal.aborted) return;
    // Call `startAgain` in a microtask, so that `starting` is assigned first. If the service fails while it starts, the
    // cleanup waits for `starting`.
    this.starting = Promise.resolve()
      .then(() => this.startAgain())
      .catch((error: unknown) => this.fail(error));
    await this.starting;
  }

  private async startAgain(): Promise<void> {
    const { signal } = this.stopping;
    await this.prepare();
    if (!signal.aborted) await this.options.node.resume(this.ids);
    if (!signal.aborted) await this.serve();
    // If the node stopped during the restart, close the service again. It may have opened a port after the first
    // `close`.
    if (signal.aborted) await this.run.service?.close(0);
  }
}
