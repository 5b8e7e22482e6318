/** Services that are stopped at the end of their test. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import type { Address } from "@quorate/net";

import { type AgentConfig, agentConfig } from "./agent/config.ts";
import { type EventHandler } from "./agent/handlers.ts";
import { SerfService } from "./server.ts";

export interface Running {
  readonly service: SerfService;
  readonly addresses: { readonly gossip: Address; readonly rpc: Address };
  readonly log: string[];
  readonly address: string;
}

export interface RunOptions extends Partial<Omit<AgentConfig, "name">> {
  readonly rpcAuthKey?: string;
  readonly handlers?: readonly EventHandler[];
  readonly onStopped?: (reason: Error | undefined) => void;
}

/** Settings that turn off coalescing, so that events are delivered at once. */
const QUICK = { coalesceMs: 0, quietMs: 0, userCoalesceMs: 0, userQuietMs: 0 };

function configOf(name: string, options: Partial<AgentConfig> = {}): AgentConfig {
  return agentConfig(name, {
    bind: { host: "127.0.0.1", port: 0 },
    profile: "local",
    ...options,
    protocol: { ...QUICK, retransmitMult: 4, ...options.protocol },
  });
}

export async function run(t: TestContext, name: string, options: RunOptions = {}): Promise<Running> {
  const { rpcAuthKey, handlers, onStopped = () => {}, ...config } = options;
  const log: string[] = [];
  const service = new SerfService({
    config: configOf(name, config),
    rpc: { host: "127.0.0.1", port: 0 },
    rpcAuthKey,
    handlers,
    logLevel: "debug",
    logSink: (line) => log.push(line),
    onStopped,
  });
  t.after(() => service.stop());
  const { gossip, rpc } = await service.start();
  assert.ok(rpc !== undefined);
  const addresses = { gossip, rpc };
  return { service, addresses, log, address: `127.0.0.1:${gossip.port}` };
}
