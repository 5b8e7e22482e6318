/**
 * A service on a real node in this process, for tests that look into its parts or replace one, such as its clock. Tests
 * that only use its ports take a `Cluster`.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { Node } from "@quorate/host";
import { HttpPort } from "@quorate/http";
import { type Address, formatAddress } from "@quorate/net";
import type { Service, ServiceHost } from "@quorate/service";

export const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

/** What a fixture creates on a node. */
export interface Parts {
  /** For an HTTP port, if the service needs one. */
  readonly http?: ConstructorParameters<typeof HttpPort>[0];
  /** Called before the node stops. */
  readonly close: () => unknown;
}

export interface ServiceOptions {
  /** Default: `n1`. */
  readonly name?: string;
  /** Shared by the nodes of a cluster. Each replaces its {@link ANY_PORT} when it listens. Default: this node alone. */
  readonly members?: Map<string, Address>;
  /** Stays after the node has stopped. Default: a temporary directory, which does not. */
  readonly dataDir?: string;
  /** Default: throws the error, which fails the test. */
  readonly onFatal?: (error: unknown) => void;
}

export interface StartedService {
  readonly node: Node;
  readonly dataDir: string;
  /** `host:port` of the HTTP port; "" without one. */
  readonly endpoint: string;
  /** Safe to call twice. */
  readonly stop: () => Promise<void>;
}

const ALONE = { electionMs: 100, heartbeatMs: 20 };
/** Long timeouts, since on a busy machine a leader may not be scheduled for a while. */
const WITH_OTHERS = { electionMs: 1000, heartbeatMs: 100 };

/**
 * @param service - Gives the group its id, name and engine.
 * @param prepare - Creates the parts, before the node starts.
 */
export async function startService<P extends Parts>(
  service: Pick<Service, "name" | "groupId" | "engines">,
  prepare: (host: Pick<ServiceHost, "node" | "group" | "dataDir">) => P,
  options: ServiceOptions = {},
): Promise<P & StartedService> {
  const { name = "n1", members = new Map([[name, ANY_PORT]]), onFatal = rethrow } = options;
  const dataDir = options.dataDir ?? fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  const node = new Node({ name, members, listen: ANY_PORT, dataDir, onFatal });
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

/** For callbacks of errors that no test expects. */
export function rethrow(error: unknown): never {
  throw error;
}
