/** Supervises all services of a node, and tracks which of them are running and which have failed. */

import type { Node } from "@quorate/host";
import type { Address } from "@quorate/net";
import { type Report, SampledMetrics } from "@quorate/net/metrics";
import { guardedClock, type PreparedService, type Service, type ServiceHost } from "@quorate/service";
import { reasonOf } from "@quorate/service/settings";
import { StorageError } from "@quorate/storage";

import type { RunningService } from "../threads/service-thread.ts";
import { SupervisedService } from "./supervised-service.ts";

export type Supervision = Pick<ServiceHost, "fail" | "clock">;

export interface SupervisorOptions {
  readonly node: Node;
  readonly definitions: readonly Service[];
  /** Creates a new instance of a service, at the first start and at each restart. */
  readonly prepare: (definition: Service, supervision: Supervision) => Promise<PreparedService>;
  /** Called when a service has opened its ports, at the first start and after each restart. */
  readonly onServing: (addresses: Readonly<Record<string, Address>>) => void;
  /** Adds an event about a service to the node's history. */
  readonly onEvent: (service: string, text: string) => void;
  /** Called when a service has failed in a way that a restart would not mend. */
  readonly onHalted?: (service: string, error: unknown) => void;
}

/** Failure reasons are cut to this length, because the report's schema allows at most 1,000 characters. */
const REASON_LENGTH = 900;

export class Supervisor {
  /** The services that are prepared and have not failed since, by name. */
  readonly services: Map<string, RunningService> = new Map();
  /** Increases with each change of {@link services}. */
  changes = 0;
  private readonly options: SupervisorOptions;
  private readonly all = new Map<string, SupervisedService>();
  private hasStarted = false;
  private readonly started = Promise.withResolvers<void>();

  constructor(options: SupervisorOptions) {
    this.options = options;
    for (const definition of options.definitions) {
      this.all.set(definition.name, this.supervise(definition));
    }
    const metrics = new SampledMetrics(options.node.metrics.registry);
    const each = (valueOf: (service: SupervisedService) => number) => (report: Report) => {
      for (const [service, supervised] of this.all) report(valueOf(supervised), { service });
    };
    const isUp = each(({ service, failure }) => Number(service !== undefined && !failure));
    metrics.gauge("quorate_service_up", "Whether a service is running.", isUp, ["service"]);
    const count = each(({ failureCount }) => failureCount);
    metrics.counter("quorate_service_failures_total", "Number of times that a service has failed.", count, ["service"]);
  }

  /** For each failed service, the reason why it is not serving. */
  get failures(): Readonly<Record<string, string>> {
    const pairs = [...this.all].flatMap(([name, { failure }]) => {
      return failure ? [[name, reasonOf(failure.error).slice(0, REASON_LENGTH)] as const] : [];
    });
    return Object.fromEntries(pairs);
  }

  /** Names the services that are starting or have failed, for a client's error. Undefined if all are running. */
  get outage(): string | undefined {
    const names = this.all
      .keys()
      .filter((name) => !this.services.has(name))
      .toArray();
    if (names.length === 0) return undefined;
    return `this node is not serving ${names.join(" and ")} right now: try again, or use another node`;
  }

  /** Fetches fresh stats from the services that run in worker threads, and resolves to their metrics. */
  async refresh(): Promise<string> {
    const all = Array.from(this.services.values(), async ({ refresh }) => refresh?.() ?? "");
    return (await Promise.all(all)).join("");
  }

  /** The metrics of the node and of all its services. */
  get registry(): Pick<Node["metrics"]["registry"], "metrics" | "contentType"> {
    const { registry } = this.options.node.metrics;
    const metrics = async (): Promise<string> => {
      const ofThreads = await this.refresh();
      return (await registry.metrics()) + ofThreads;
    };
    return { contentType: registry.contentType, metrics };
  }

  /** Returns the service that owns the protocol process with this id. */
  ownerOf(id: number): SupervisedService | undefined {
    return [...this.all.values()].find(({ ids }) => ids.includes(id));
  }

  /**
   * Handles an error thrown by a protocol process by failing the service that owns it. Returns false if the whole node
   * must stop, because no service owns the process or the disk is full.
   */
  onThrown(id: number, error: unknown): boolean {
    if (error instanceof StorageError && error.code === "diskFull") return false;
    const service = this.ownerOf(id);
    service?.fail(error);
    return service !== undefined;
  }

  /**
   * Creates a service for its first run.
   * @throws if its settings are wrong.
   */
  async prepare({ name }: Service): Promise<void> {
    await this.all.get(name)!.prepare();
    this.update();
  }

  /**
   * Opens a service's ports for the first time.
   * @throws ListenError, ServerError
   */
  listen({ name }: Service): Promise<void> {
    return this.all.get(name)!.listen();
  }

  fail(name: string, error: unknown): void {
    this.all.get(name)?.fail(error);
  }

  /**
   * Marks the node's start as finished, which allows failed services to restart.
   * @throws the first service's error if all services have failed.
   */
  endStart(): void {
    const failures = Array.from(this.all.values(), ({ failure }) => failure);
    if (failures.length > 0 && !failures.includes(undefined)) throw failures[0]!.error;
    this.hasStarted = true;
    this.started.resolve();
  }

  async close(graceMs: number): Promise<void> {
    const closed = Array.from(this.all.values(), (service) => service.close(graceMs));
    this.started.resolve();
    await Promise.all(closed);
  }

  private supervise(definition: Service): SupervisedService {
    const { node, prepare, onServing, onEvent } = this.options;
    const { name } = definition;
    const logger = node.logger.child({ service: name });
    const supervised: SupervisedService = new SupervisedService({
      definition,
      node,
      logger,
      started: this.started.promise,
      prepare: (fail) => prepare(definition, { fail, clock: guardedClock(fail) }),
      onServing: (addresses) => {
        this.update();
        if (supervised.failureCount > 0) onEvent(name, "serves again");
        onServing(addresses);
      },
      onFailed: (error, pauseMs) => {
        this.update();
        const next = pauseMs === undefined ? "stays stopped" : `starts again in ${pauseMs} ms`;
        const text = `${name} has failed and ${next}: ${reasonOf(error)}`;
        // Do not log a startup failure of the node's only service. `start` throws the same error, so it would be
        // reported twice.
        if (this.hasStarted || this.all.size > 1) logger.error({ err: error }, text);
        onEvent(name, `has failed: ${this.failures[name]}`);
        if (pauseMs === undefined) this.options.onHalted?.(name, error);
      },
    });
    return supervised;
  }

  private update(): void {
    this.changes++;
    this.services.clear();
    for (const [name, { service, failure }] of this.all) {
      if (service !== undefined && failure === undefined) this.services.set(name, service);
    }
  }
}
