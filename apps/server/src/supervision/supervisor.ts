/** The services of a node: which of them run, and which have failed. */

import type { Node } from "@quorate/host";
import type { Address } from "@quorate/net";
import { type Report, SampledMetrics } from "@quorate/net/metrics";
import {
  guardedClock,
  type PreparedService,
  type Service,
  type ServiceHost,
} from "@quorate/service";
import { reasonOf } from "@quorate/service/settings";
import { StorageError } from "@quorate/storage";

import type { RunningService } from "../threads/service-thread.ts";
import { SupervisedService } from "./supervised-service.ts";

export type Supervision = Pick<ServiceHost, "uses" | "fail" | "clock">;

export interface SupervisorOptions {
  readonly node: Node;
  readonly definitions: readonly Service[];
  /** Creates one run of a service. */
  readonly prepare: (definition: Service, supervision: Supervision) => Promise<PreparedService>;
  /** A service has opened these ports, for the first time or again. */
  readonly onServing: (addresses: Readonly<Record<string, Address>>) => void;
  /** For the history of the node. */
  readonly onEvent: (service: string, text: string) => void;
}

/** The limit of the schema of reports is 1,000. */
const REASON_LENGTH = 900;

export class Supervisor {
  /** The services that are prepared and have not failed since, by name. */
  readonly services: Map<string, RunningService> = new Map();
  /** Increases with each change of {@link services}. */
  changes = 0;
  private readonly options: SupervisorOptions;
  private readonly all = new Map<string, SupervisedService>();
  /** The services that use each one. */
  private readonly users = new Map<string, Set<SupervisedService>>();
  private hasStarted = false;
  private onStarted: () => void = () => {};
  private readonly started = new Promise<void>((resolve) => (this.onStarted = resolve));

  constructor(options: SupervisorOptions) {
    this.options = options;
    for (const definition of options.definitions) {
      this.all.set(definition.name, this.supervise(definition));
      this.users.set(definition.name, new Set());
    }
    const metrics = new SampledMetrics(options.node.metrics.registry);
    const each = (valueOf: (service: SupervisedService) => number) => (report: Report) => {
      for (const [service, supervised] of this.all) report(valueOf(supervised), { service });
    };
    const isUp = each(({ service, failure }) => Number(service !== undefined && !failure));
    metrics.gauge("quorate_service_up", "Whether a service is running.", isUp, ["service"]);
    const count = each(({ failureCount }) => failureCount);
    metrics.counter(
      "quorate_service_failures_total",
      "Number of times that a service has failed.",
      count,
      ["service"],
    );
  }

  /** Why each service that has failed does not serve, by its name. */
  get failures(): Readonly<Record<string, string>> {
    const pairs = [...this.all].flatMap(([name, { failure }]) => {
      return failure ? [[name, reasonOf(failure.error).slice(0, REASON_LENGTH)] as const] : [];
    });
    return Object.fromEntries(pairs);
  }

  /** Updates the stats of the services in threads. Resolves to their metrics. */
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

  /** The service that has the process with this id. */
  ownerOf(id: number): SupervisedService | undefined {
    return [...this.all.values()].find(({ ids }) => ids.includes(id));
  }

  /** Fails the service of a process that has thrown. Returns false if the node must stop: without such a service, or with a full disk. */
  onThrown(id: number, error: unknown): boolean {
    if (error instanceof StorageError && error.code === "diskFull") return false;
    const service = this.ownerOf(id);
    service?.fail(error);
    return service !== undefined;
  }

  /** @throws for wrong settings */
  async prepare({ name }: Service): Promise<void> {
    await this.all.get(name)!.prepare();
    this.update();
  }

  /** @throws ListenError, ServerError */
  listen({ name }: Service): Promise<void> {
    return this.all.get(name)!.listen();
  }

  fail(name: string, error: unknown): void {
    this.all.get(name)?.fail(error);
  }

  /** Ends the start of the node, and allows restarts. @throws the error of the first service if all have failed */
  endStart(): void {
    const failures = Array.from(this.all.values(), ({ failure }) => failure);
    if (failures.length > 0 && !failures.includes(undefined)) throw failures[0]!.error;
    this.hasStarted = true;
    this.onStarted();
  }

  async close(graceMs: number): Promise<void> {
    const closed = new Map<SupervisedService, Promise<void>>();
    // A service serves until the running calls of its users have ended, which come after it.
    for (const [name, service] of [...this.all].toReversed()) {
      const users = [...this.users.get(name)!].map((user) => closed.get(user) ?? Promise.resolve());
      closed.set(service, service.close(graceMs, Promise.allSettled(users)));
    }
    this.onStarted();
    await Promise.all(closed.values());
  }

  private supervise(definition: Service): SupervisedService {
    const { node, prepare, onServing, onEvent } = this.options;
    const { name } = definition;
    const logger = node.logger.child({ service: name });
    const uses = (other: string): PreparedService | undefined => {
      const used = this.all.get(other);
      if (used?.failure !== undefined) throw usedHasFailed(other);
      this.users.get(other)?.add(supervised);
      return used?.service;
    };
    const supervised: SupervisedService = new SupervisedService({
      definition,
      node,
      logger,
      started: this.started,
      prepare: (fail) => prepare(definition, { uses, fail, clock: guardedClock(fail) }),
      onServing: (addresses) => {
        this.update();
        if (supervised.failureCount > 0) onEvent(name, "serves again");
        onServing(addresses);
      },
      onFailed: (error, pauseMs) => {
        this.update();
        const next = pauseMs === undefined ? "stays stopped" : `starts again in ${pauseMs} ms`;
        const text = `${name} has failed and ${next}: ${reasonOf(error)}`;
        // Otherwise the start of the node ends with this error.
        if (this.hasStarted || this.all.size > 1) logger.error({ err: error }, text);
        onEvent(name, `has failed: ${this.failures[name]}`);
        for (const user of this.users.get(name)!) user.fail(usedHasFailed(name));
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

function usedHasFailed(name: string): Error {
  return new Error(`it depends on ${name}, which has failed on this node`);
}
