/** Starts and stops a node within a program. */

import { createLogger } from "@quorate/net/logging";
import {
  type CompleteSettings,
  findPlace,
  nodeSettings,
  RunningNode,
  type RunningNodeOptions,
  withoutLostData,
} from "@quorate/server";

import { QuorateError } from "../entries/index.ts";

export interface NodeOptions {
  /** This instance's name, which must be one of those in `cluster`. */
  readonly name: string;
  /** Directory for this node's data. No other node may use it. */
  readonly dataDir: string;
  /**
   * The names and addresses of the cluster's founding instances, such as `{ n1: "10.0.0.1:7501", … }`. It must be the
   * same on each of them. By default, this node runs alone.
   */
  readonly cluster?: Readonly<Record<string, string>>;
  /** Services for clients, as in `quorate serve --services`. Default `etcd`, which `Node.connect` uses. */
  readonly services?: readonly string[];
  /** Further flags of `quorate serve` in camel case: `{ host: "0.0.0.0", certFile: … }`. */
  readonly flags?: Readonly<Record<string, unknown>>;
  /**
   * Called if the node has stopped by itself, for example because its disk has failed. Your program goes on, so exit here if it
   * is useless without the node. By default the error is printed. It is never thrown.
   */
  readonly onFatal?: (error: unknown) => void;
}

/** Hooks with which `Node` and `Documents` extend the embedded node. */
interface Additions extends Pick<RunningNodeOptions, "ownServices"> {
  /** Called before the node starts. The `onError` function stops the node and reports the error to the application. */
  readonly beforeStart?: (node: RunningNode, onError: (error: unknown) => void) => void;
  /** Called when the node has stopped or failed, perhaps more than once. */
  readonly afterStop?: () => Promise<void>;
}

export class Embedded {
  readonly settings: CompleteSettings;
  /** The node's addresses, by port name. It is empty until the node is serving. */
  private addresses: Readonly<Record<string, string>> = {};
  started: Promise<void> | undefined;
  private readonly onFatal: (error: unknown) => void;
  private readonly stopping = new AbortController();
  /** The running node, or undefined until the cluster has accepted it. */
  private node: RunningNode | undefined;
  private afterStop: Additions["afterStop"];

  /** @throws Error that names the wrong option */
  constructor({ name, dataDir, cluster, services = ["etcd"], flags, onFatal }: NodeOptions) {
    const members = Object.entries(cluster ?? {}).map((member) => member.join("="));
    this.settings = nodeSettings({
      flags: {
        name,
        dataDir,
        services: services.join(","),
        logLevel: "warn",
        // Always allow rejoining, because an application's instances come and go, often without their disks.
        rejoin: true,
        ...(cluster !== undefined && { cluster: members.join(",") }),
        // A node that runs alone needs no fixed ports, so let the operating system choose them.
        ...(cluster === undefined && !flags?.["cluster"] && !flags?.["join"] && { portBase: 0 }),
        ...flags,
      },
    });
    this.onFatal = onFatal ?? ((error) => console.error("quorate: this node has stopped:", error));
  }

  start(additions: Additions): Promise<void> {
    this.started ??= this.run(additions);
    return this.started;
  }

  /** @throws RangeError if the node has no such port, or has not started. */
  address(port: string): string {
    const address = this.addresses[port];
    if (address === undefined) throw new RangeError(`the node has no port ${port}, or has not started`);
    return address;
  }

  async stop(graceMs: number): Promise<void> {
    this.stopping.abort();
    try {
      await this.node?.stop(graceMs);
    } finally {
      await this.afterStop?.();
    }
  }

  private async run({ beforeStart, afterStop, ownServices }: Additions): Promise<void> {
    const { signal } = this.stopping;
    const logger = createLogger(this.settings.name, this.settings.logLevel);
    const onWait = (reason: string): void => logger.warn(`waiting for ${reason}`);
    const settings = await findPlace(this.settings, { onWait, signal });
    if (settings === undefined || signal.aborted) return notStarted();
    const onFatal = (error: unknown): void => void this.fail(settings, error);
    const node = new RunningNode({ settings, ownServices, onFatal });
    this.node = node;
    this.afterStop = afterStop;
    beforeStart?.(node, onFatal);
    this.addresses = await node.start().catch(async (error: unknown) => {
      await afterStop?.();
      return raise(withoutLostData(settings, error));
    });
  }

  /**
   * Handles a fatal error: stops the node, so that clients go to other nodes, and calls `onFatal`. If the start has
   * failed, `start` reports the error instead.
   */
  private async fail(settings: CompleteSettings, error: unknown): Promise<void> {
    const [start] = await Promise.allSettled([this.started]);
    if (start.status === "rejected") return;
    await Promise.allSettled([this.stop(0)]);
    this.onFatal(withoutLostData(settings, error));
  }
}

export function notStarted(): Promise<never> {
  return Promise.reject(new QuorateError("unavailable", "the node has not started", "never"));
}

function raise(error: unknown): never {
  throw error;
}
