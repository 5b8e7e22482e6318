/** A node with Chubby in this process, for tests. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

import type { Clock } from "@quorate/service";
import { type Group, Node } from "@quorate/host";
import { HttpPort } from "@quorate/http";
import { Cell, type CellResult, type SessionSettings } from "@quorate/locks";
import { type Address, formatAddress } from "@quorate/net";

import type { Chubby } from "./client/chubby.ts";
import { Identities } from "./gateway/identities.ts";
import { ChubbyServer } from "./gateway/server.ts";

/** Short, so that tests need not wait long. */
export const SETTINGS: SessionSettings = {
  leaseMs: 1500,
  holdMs: 500,
  clockDriftPermille: 100,
  graceMs: 3000,
};

export interface ServiceOptions {
  readonly timeoutMs?: number;
  readonly quotaBytes?: number;
  readonly tokens?: string;
  readonly clock?: Clock;
  readonly settings?: SessionSettings;
}

/** Serves a cell on a free port. */
export async function serve(
  group: Group<CellResult>,
  cell: Cell,
  { tokens, ...options }: ServiceOptions,
): Promise<{ readonly address: Address; readonly close: () => Promise<void> }> {
  const identities = new Identities(tokens);
  const common = { settings: SETTINGS, onError: () => {} };
  const server = new ChubbyServer({ group, cell, identities, ...common, ...options });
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
export async function startCell(t: TestContext, options: ServiceOptions = {}): Promise<string> {
  const dataDir = await mkdtemp(path.join(tmpdir(), "quorate-chubby-"));
  const node = new Node({
    name: "n1",
    members: new Map([["n1", { host: "127.0.0.1", port: 0 }]]),
    dataDir,
    onFatal: (error) => {
      throw error;
    },
  });
  const cell = new Cell();
  const log = { electionMs: 100, heartbeatMs: 20 };
  const group = node.replicate({ id: 1, name: "chubby", engine: "paxos", machine: cell, log });
  await node.start();
  const { address, close } = await serve(group, cell, options);
  t.after(async () => {
    await Promise.all((clients.get(t) ?? []).map((client) => client.close()));
    await close();
    await node.stop({ graceMs: 1 });
    await rm(dataDir, { recursive: true });
  });
  return formatAddress(address);
}

const clients = new WeakMap<TestContext, readonly Chubby[]>();

/** Closes a client before the cells of the test end. Afterwards it would wait for a master. */
export function closeFirst(t: TestContext, client: Chubby): void {
  clients.set(t, [...(clients.get(t) ?? []), client]);
}
