/** A node's JSON-RPC endpoint. It ties together the methods, the filters, the server and their metrics. */

import type { Address } from "@quorate/net";
import { SampledMetrics } from "@quorate/net/metrics";
import type { Registry } from "@prometheus-io/client";

import { numberOf } from "../chain/executed-block.ts";
import { Dispatcher } from "../rpc/dispatcher.ts";
import { Filters } from "../rpc/filters.ts";
import type { Methods, RpcNode } from "../rpc/method.ts";
import { rpcMethods } from "../rpc/methods.ts";
import { RpcServer, type RpcServerOptions } from "./rpc-server.ts";

export interface EndpointOptions extends Omit<RpcServerOptions, "client" | "dispatcher"> {
  readonly node: RpcNode;
  /** Extra methods, in addition to those that every node has. */
  readonly methods?: Methods;
  /** The registry to which the node reports its metrics. */
  readonly registry?: Registry | undefined;
  /** Called when a method fails with an unexpected error, which indicates a bug in the node. */
  readonly onBug: (method: string, error: unknown) => void;
}

export class Endpoint {
  private readonly filters: Filters;
  private readonly server: RpcServer;
  private readonly metrics: SampledMetrics | undefined;
  /** Number of calls by method and error code; 0 stands for success. */
  private readonly calls = new Map<string, number>();

  constructor({ node, methods, registry, onBug, ...port }: EndpointOptions) {
    const { client } = node;
    this.filters = new Filters(client);
    const dispatcher = new Dispatcher({
      methods: { ...rpcMethods(node, this.filters), ...methods },
      onBug,
      onCall: (method, code) => {
        const key = `${method} ${code}`;
        this.calls.set(key, (this.calls.get(key) ?? 0) + 1);
      },
    });
    this.server = new RpcServer({ client, dispatcher, ...port });
    this.metrics = registry && this.observe(registry, node);
  }

  /** Number of open WebSocket connections. */
  get connections(): number {
    return this.server.connections;
  }

  /**
   * Starts serving, and returns the bound address.
   * @throws ListenError if the address cannot be bound.
   */
  listen(address: Address): Promise<Address> {
    return this.server.listen(address);
  }

  /** Turns clients away with this reason until it is called with "". See {@link RpcServer.setFault}. */
  setFault(fault: string): void {
    this.server.setFault(fault);
  }

  async close(graceMs: number = 0): Promise<void> {
    this.metrics?.close();
    await this.server.close(graceMs);
    this.filters.close();
  }

  private observe(registry: Registry, { client }: RpcNode): SampledMetrics {
    const { chain, pool } = client;
    const metrics = new SampledMetrics(registry);
    const name = (suffix: string): string => `quorate_ethereum_${suffix}`;
    metrics.gauge(name("height"), "Height of the head", () => numberOf(chain.head));
    metrics.gauge(name("finalized_height"), "Height of the last final block", () => {
      return numberOf(chain.finalized);
    });
    metrics.gauge(name("pool_transactions"), "Transactions in the pool", () => pool.size);
    metrics.gauge(name("subscribers"), "Open WebSocket connections", () => this.connections);
    const labels = ["method", "code"];
    const help = "Calls of JSON-RPC by method and error code; 0 stands for success";
    metrics.counter(
      name("calls_total"),
      help,
      (report) => {
        for (const [key, count] of this.calls) {
          const [method = "", code = ""] = key.split(" ");
          report(count, { method, code });
        }
      },
      labels,
    );
    return metrics;
  }
}
