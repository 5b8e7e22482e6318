/** An agent with its log, event handlers, RPC port and metrics. */

import type { Tags } from "@quorate/gossip";
import type { Address } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import type { Registry } from "@prometheus-io/client";

import { Agent } from "./agent/agent.ts";
import type { AgentConfig } from "./agent/config.ts";
import { type EventHandler, EventHandlers } from "./agent/handlers.ts";
import { LogHub } from "./agent/log-hub.ts";
import { registerMetrics } from "./metrics.ts";
import { RpcServer } from "./rpc/server.ts";

export interface SerfServiceOptions {
  readonly config: AgentConfig;
  /** Address for clients such as the `serf` command; `undefined` for no RPC port. */
  readonly rpc: Address | undefined;
  /** The password that RPC clients must give, if any. */
  readonly rpcAuthKey?: string | undefined;
  readonly handlers?: readonly EventHandler[] | undefined;
  /** The lowest level that is logged. Default: info. */
  readonly logLevel?: LogLevel | undefined;
  /** Receives the log's JSON lines. Default: standard error. */
  readonly logSink?: ((json: string) => void) | undefined;
  /** Called when the agent has stopped. `reason` is the error, or undefined if a client made the agent leave. */
  readonly onStopped: (reason: Error | undefined) => void;
}

/** The addresses of a running agent. `gossip` is the one that it advertises to other members. */
export interface SerfAddresses {
  readonly gossip: Address;
  readonly rpc: Address | undefined;
}

export class SerfService {
  readonly agent: Agent;
  readonly handlers: EventHandlers;
  readonly logs: LogHub;
  private readonly options: SerfServiceOptions;
  private readonly rpc: RpcServer;
  private removeMetrics: (() => void) | undefined;

  constructor(options: SerfServiceOptions) {
    const { config, rpcAuthKey: authKey, onStopped } = options;
    this.options = options;
    const { logLevel = "info", logSink = toStandardError } = options;
    this.logs = new LogHub(config.name, logLevel, logSink);
    const { logger } = this.logs;
    const agent = new Agent({
      config,
      logger,
      onStopped: (reason) => {
        this.stop();
        onStopped(reason);
      },
    });
    this.agent = agent;
    this.handlers = new EventHandlers(options.handlers ?? [], {
      logger,
      self: () => agent.self(),
      respond: (query, payload) => {
        agent.respond(query, payload).catch((error: unknown) => {
          logger.warn({ query: query.name, reason: String(error) }, "cannot respond to query");
        });
      },
    });
    const onLeft = (): void => {
      this.stop();
      onStopped(undefined);
    };
    this.rpc = new RpcServer({ agent, logs: this.logs, handlers: this.handlers, authKey, onLeft });
    agent.subscribe((event) => this.handlers.handle(event));
  }

  /**
   * Starts the agent and opens its RPC port.
   * @throws AgentError, ListenError, or the system's error for a file. After an error nothing is running.
   */
  async start(): Promise<SerfAddresses> {
    const gossip = await this.agent.start();
    try {
      const { rpc } = this.options;
      return { gossip, rpc: rpc === undefined ? undefined : await this.rpc.listen(rpc) };
    } catch (error) {
      this.agent.stop();
      throw error;
    }
  }

  /** Leaves the cluster. The service answers until it is stopped. */
  leave(): Promise<void> {
    return this.agent.leave();
  }

  /** Stops the service without leaving the cluster. It is safe to call this twice. */
  stop(): void {
    this.removeMetrics?.();
    this.handlers.stop();
    this.rpc.close();
    this.agent.stop();
  }

  /** Applies settings that may change while the agent runs. @throws AgentError for tags that are too long. */
  async reload(changed: {
    readonly logLevel: LogLevel;
    readonly handlers: readonly EventHandler[];
    readonly tags: Tags;
  }): Promise<void> {
    this.logs.setLevel(changed.logLevel);
    this.handlers.replace(changed.handlers);
    await this.agent.setTags(changed.tags);
  }

  registerMetrics(registry: Registry): void {
    this.removeMetrics = registerMetrics(registry, this.agent, () => ({
      clients: this.rpc.clients,
      droppedEvents: this.handlers.dropped,
    }));
  }
}

function toStandardError(json: string): void {
  process.stderr.write(json);
}
