/** A node with Chubby in this process, for tests. */

import type { TestContext } from "node:test";

import { type Group } from "@quorate/host";
import { HttpPort } from "@quorate/http";
import { Cell, type CellResult, type SessionSettings } from "@quorate/chubby-protocol";
import { type Address } from "@quorate/net";
import type { Clock } from "@quorate/service";
import { startService } from "@quorate/testkit/service";

import { chubby } from "./service.ts";
import type { Chubby } from "./client/chubby.ts";
import { Identities } from "./gateway/identities.ts";
import { ChubbyServer } from "./gateway/server.ts";

/** Short session times, so that tests need not wait long. */
export const SETTINGS: SessionSettings = { leaseMs: 1500, holdMs: 500, clockDriftPermille: 100, graceMs: 3000 };

export interface ServiceOptions {
  readonly timeoutMs?: number;
  readonly quotaBytes?: number;
  readonly tokens?: string;
  readonly clock?: Clock;
  readonly settings?: SessionSettings;
}

function serverOf(group: Group<CellResult>, cell: Cell, { tokens, ...options }: ServiceOptions): ChubbyServer {
  const identities = new Identities(tokens);
  const common = { settings: SETTINGS, onError: () => {} };
  return new ChubbyServer({ group, cell, identities, ...common, ...options });
}

/** Serves a cell on a free port. */
export async function serve(
  group: Group<CellResult>,
  cell: Cell,
  options: ServiceOptions,
): Promise<{ readonly address: Address; readonly close: () => Promise<void> }> {
  const server = serverOf(group, cell, options);
  const port = new HttpPort(server.port.http);
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  return {
    address,
    close: async () => {
      server.close();
      await port.close();
    },
  };
}

/** Starts a cluster of one node with a cell. Resolves to its endpoint. */
export async function startCell(
  t: TestContext,
  options: ServiceOptions = {},
  onServer?: (server: ChubbyServer) => void,
): Promise<string> {
  const { endpoint, stop } = await startService(chubby, ({ node, group }) => {
    const cell = new Cell();
    const server = serverOf(node.replicate({ ...group, machine: cell }), cell, options);
    onServer?.(server);
    return { http: server.port.http, close: () => server.close() };
  });
  t.after(async () => {
    await Promise.all((clients.get(t) ?? []).map((client) => client.close()));
    await stop();
  });
  return endpoint;
}

const clients = new WeakMap<TestContext, Chubby[]>();

/**
 * Closes a client at the end of a test, before the servers stop. Otherwise its `close` would wait for a master that is
 * gone.
 */
export function closeFirst(t: TestContext, client: Chubby): void {
  clients.getOrInsert(t, []).push(client);
}
