/**
 * Runs a service on a real node inside the test's process. Use it for tests that inspect the service's parts or replace
 * one, such as its clock. Tests that only talk to its ports should use a `Cluster`.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { Node } from "@quorate/host";
import { HttpPort } from "@quorate/http";
import { type Address, formatAddress } from "@quorate/net";
import type { Service, ServiceHost } from "@quorate/service";

export const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

/** The parts of a service that a test's `prepare` function creates on a node. */
export interface Parts {
  /** The options of the HTTP port, if the service needs one. */
  readonly http?: ConstructorParameters<typeof HttpPort>[0];
  /** Called before the node stops. */
  readonly close: () => unknown;
}

export interface ServiceOptions {
  /** The node's name. Default: `n1`. */
  readonly name?: string;
  /**
   * The members' addresses, in a map that all nodes of a cluster share. Each node replaces its own {@link ANY_PORT}
   * entry once it listens. By default, the node is the only member.
   */
  readonly members?: Map<string, Address>;
  /**
   * A data directory that is kept after the node has stopped. By default, the node gets a temporary directory that is
   * removed.
   */
  readonly dataDir?: string;
  /** Handles a fatal error of the node. The default rethrows the error, which fails the test. */
  readonly onFatal?: (error: unknown) => void;
}

export interface StartedService {
  readonly node: Node;
  readonly dataDir: string;
  /** `host:port` of the HTTP port; "" without one. */
  readonly endpoint: string;
  /** Stops the service and its node. It is safe to call twice. */
  readonly stop: () => Promise<void>;
}

const ALONE = { electionMs: 100, heartbeatMs: 20 };
/** Long timeouts, since on a busy machine a leader may not be scheduled for a while. */
const WITH_OTHERS = { electionMs: 1000, heartbeatMs: 100 };

/**
 * Starts a node with one service.
 *
 * @param service - Supplies the consensus group's id, name and engine.
 * @param prepare - Creates the service's parts before the node starts.
 */
export async function startService<P extends Parts>(
  service: Pick<Service, "name" | "groupId" | "engines">,
  prepare: (host: Pick<ServiceHost, "node" | "group" | "dataDir">) => P,
  options: ServiceOptions = {},
): Promise<P & StartedService> {
  const { name = "n1", members = new Map([[name, ANY_PORT]]), onFatal = rethrow } = options;
  const dataDir = options.dataDir ?? fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  const node = new Node({ name, members, founders: [...members.keys()], listen: ANY_PORT, dataDir, onFatal });
  const log = members.size === 1 ? ALONE : WITH_OTHERS;
  const group = { id: service.groupId, name: service.name, engine: service.engines[0], log };
  const parts = prepare({ node, group, dataDir });
  members.set(name, await node.start());
  const port = parts.http && new HttpPort(parts.http);
  const endpoint = port === undefined ? "" : formatAddress(await port.listen(ANY_PORT));
  let stopping: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    await parts.close();
    await node.stop({ graceMs: 1 });
    await port?.close();
    if (options.dataDir === undefined) fs.rmSync(dataDir, { recursive: true });
  };
  return { ...parts, node, dataDir, endpoint, stop: () => (stopping ??= stop()) };
}

/** An error callback for errors that no test expects. It fails the test by rethrowing. */
export function rethrow(error: unknown): never {
  throw error;
}
