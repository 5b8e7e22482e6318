/** Nodes that join a running cluster. */

import assert from "node:assert/strict";
import path from "node:path";

import { NODE_PORTS, PORT_BASE } from "./addresses.ts";
import { type Cluster, NAMES } from "./cluster.ts";
import { NodeProcess, quorate } from "./node-process.ts";
import type { Ran } from "./programs.ts";
import { until } from "./wait.ts";

const ADDED_NODES = ["n4", "n5", "n6"] as const;
export type AddedNode = (typeof ADDED_NODES)[number];

/** The part of `/status` that tests use. */
interface Status {
  readonly healthy: boolean;
  readonly groups: readonly {
    readonly engine: string;
    readonly generation: number;
    readonly voters: readonly string[];
    readonly learners: readonly string[];
  }[];
}

export class AddedNodes {
  private readonly cluster: Cluster;
  private readonly processes = new Map<AddedNode, NodeProcess>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** `host:port` of each port. */
  http(name: AddedNode): string {
    return this.at(name, 0);
  }

  peer(name: AddedNode): string {
    return this.at(name, 1);
  }

  etcd(name: AddedNode): string {
    return this.at(name, 2);
  }

  process(name: AddedNode): NodeProcess {
    const process = this.processes.get(name);
    assert.ok(process, `${name} was started`);
    return process;
  }

  /** Starts a node. With `contact`, the peer address of a member, it joins. */
  launch(name: AddedNode, contact?: string): void {
    const { security } = this.cluster;
    const settings = {
      "--name": name,
      "--data-dir": path.join(this.cluster.directory, name),
      "--host": this.cluster.host,
      "--port-base": String(this.base(name)),
      ...(contact === undefined ? {} : { "--join": contact }),
      ...security?.nodeFlags(name),
    };
    const flags = security === undefined ? [] : ["--client-cert-auth"];
    const log = path.join(this.cluster.directory, `${name}.log`);
    const process = new NodeProcess({
      arguments: [...Object.entries(settings).flat(), ...flags],
      log,
    });
    this.processes.set(name, process);
  }

  async status(name: AddedNode): Promise<Status> {
    // The format of the response is tested with the `members` command.
    return (await this.cluster.ask(this.http(name))) as Status;
  }

  /** Waits until a node serves and has this role in all groups. */
  async takesPart(name: AddedNode, part: "voters" | "learners"): Promise<void> {
    await until(`${name} is among the ${part}`, async () => {
      const process = this.process(name);
      if (!process.alive) throw new Error(process.errorLines.join("; "));
      const { healthy, groups } = await this.status(name);
      return healthy && groups.every((group) => group[part].includes(name));
    });
  }

  async stop(): Promise<void> {
    await Promise.all([...this.processes.values()].map((process) => process.killed()));
  }

  private at(name: AddedNode, offset: number): string {
    return `${this.cluster.host}:${this.base(name) + offset}`;
  }

  private base(name: AddedNode): number {
    return PORT_BASE + (NAMES.length + ADDED_NODES.indexOf(name)) * NODE_PORTS;
  }
}

export async function withAddedNodes(
  cluster: Cluster,
  body: (addedNodes: AddedNodes) => Promise<void>,
): Promise<void> {
  const addedNodes = new AddedNodes(cluster);
  try {
    await body(addedNodes);
  } finally {
    await addedNodes.stop();
  }
}

/** Runs `quorate members …` with the address of a node's HTTP port. */
export function members(http: string, ...args: readonly string[]): Promise<Ran> {
  return quorate("members", ...args, "--endpoints", http);
}

/** Repeats a change until it succeeds, such as during an election or while a learner lags behind. */
export async function change(http: string, ...args: readonly string[]): Promise<string> {
  return until(`members ${args.join(" ")}`, async () => {
    const { status, stdout, stderr } = await members(http, ...args);
    // An earlier attempt may have succeeded without a response.
    if (status !== 0 && !stderr.includes("already has that role")) throw new Error(stderr);
    return stdout;
  });
}
