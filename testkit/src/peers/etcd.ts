/** Members of a real etcd 3.5. */

import assert from "node:assert/strict";

import { argumentsOf, run } from "../programs.ts";
import { Servers, withServers } from "../servers.ts";
import { until } from "../wait.ts";
import { etcdProgram } from "./installed.ts";

export interface EtcdOptions {
  /** Default: one. They are named `n1`, `n2` and so on. */
  readonly members?: number;
  /** Further flags of every member. */
  readonly flags?: readonly string[];
  /** A file with the data with which the members begin. */
  readonly snapshot?: string;
  /** Default: a new loopback address. */
  readonly host?: string;
  /** The client port of the first member. Default: 2379. */
  readonly portBase?: number;
}

interface Status {
  readonly leader?: string;
  readonly header: { readonly member_id: string };
}

/** A paused member does not answer. */
const STATUS_MS = 1000;

export class EtcdCluster extends Servers<string> {
  readonly names: readonly string[];
  private readonly options: EtcdOptions;

  /** Resolves when all members serve. */
  static async start(options: EtcdOptions = {}): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(options);
    for (const name of cluster.names) await cluster.restore(name);
    for (const name of cluster.names) cluster.launch(name);
    for (const name of cluster.names) await cluster.started(name, () => cluster.isHealthy(name));
    return cluster;
  }

  /** Starts no member. */
  constructor(options: EtcdOptions) {
    super(options.host);
    this.options = options;
    this.names = Array.from({ length: options.members ?? 1 }, (_, index) => `n${index + 1}`);
  }

  /** `host:port` for the clients of a member. */
  endpoint(name = "n1"): string {
    return `${this.host}:${this.port(name)}`;
  }

  port(name: string): number {
    return (this.options.portBase ?? 2379) + 2 * this.names.indexOf(name);
  }

  /**
   * Starts a member with the data that it has. Does not wait until it serves.
   * @param peerPort - At which it listens, if a proxy has the port that the others dial.
   */
  launch(name: string, peerPort: number = this.port(name) + 1): void {
    const client = `http://${this.endpoint(name)}`;
    const urls = argumentsOf({
      "--listen-client-urls": client,
      "--advertise-client-urls": client,
      "--listen-peer-urls": `http://${this.host}:${peerPort}`,
    });
    const flags = [...this.memberFlags(name), ...urls, ...(this.options.flags ?? [])];
    this.add(name, this.spawn(name, [etcdProgram("etcd"), ...flags]));
  }

  async serving(name: string): Promise<void> {
    await this.process(name).until(`${name} serves`, () => this.isHealthy(name));
  }

  /** Waits for a member that reports itself as the leader. */
  leader(): Promise<string> {
    const ifLeader = async (name: string): Promise<string> => {
      const request = { method: "POST", body: "{}", signal: AbortSignal.timeout(STATUS_MS) };
      const response = await fetch(`http://${this.endpoint(name)}/v3/maintenance/status`, request);
      const { leader, header } = (await response.json()) as Status;
      assert.equal(leader, header.member_id);
      return name;
    };
    return until("a member leads", () => Promise.any(this.names.map(ifLeader)));
  }

  private async restore(name: string): Promise<void> {
    const { snapshot } = this.options;
    if (snapshot === undefined) return;
    const args = ["snapshot", "restore", snapshot, ...this.memberFlags(name)];
    const { status, stderr } = await run(etcdProgram("etcdctl"), args);
    assert.equal(status, 0, stderr);
  }

  /** Unlike that of etcdctl, this check needs no user. */
  private async isHealthy(name: string): Promise<boolean> {
    return (await fetch(`http://${this.endpoint(name)}/health`)).ok;
  }

  private memberFlags(name: string): readonly string[] {
    return argumentsOf({
      "--name": name,
      "--data-dir": this.dataDir(name),
      "--initial-advertise-peer-urls": this.peerUrl(name),
      "--initial-cluster": this.names.map((each) => `${each}=${this.peerUrl(each)}`).join(","),
    });
  }

  private peerUrl(name: string): string {
    return `http://${this.host}:${this.port(name) + 1}`;
  }
}

/** Runs `body` with the endpoint of a new etcd. */
export async function withRealEtcd(
  body: (endpoint: string) => Promise<void>,
  options: EtcdOptions = {},
): Promise<void> {
  await withServers(await EtcdCluster.start(options), (etcd) => body(etcd.endpoint()));
}
