/** Members of a real etcd 3.5. */

import assert from "node:assert/strict";

import { argumentsOf, run } from "../programs.ts";
import { Servers, withServers } from "../servers.ts";
import { until } from "../wait.ts";
import { etcdProgram } from "./installed.ts";

export interface EtcdOptions {
  /** Number of members, by default one. They are named `n1`, `n2` and so on. */
  readonly members?: number;
  /** Further flags of every member. */
  readonly flags?: readonly string[];
  /** A snapshot file from which the members' data is restored before they start. */
  readonly snapshot?: string;
  /** The address on which the members listen. Defaults to a new loopback address. */
  readonly host?: string;
  /** The client port of the first member. Default: 2379. */
  readonly portBase?: number;
}

interface Status {
  readonly leader?: string;
  readonly header: { readonly member_id: string };
}

/** Timeout of a status request. It is needed because a paused member never answers. */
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

  /** Sets up the cluster without starting any member. */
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
   * Starts a member, keeping any existing data. Does not wait until it serves.
   *
   * @param peerPort - The port on which the member listens for peers. Set it if a proxy occupies the port that the
   *   others dial.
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

  /** Adds a learner to the cluster, and returns its endpoint once it answers. */
  async addLearner(): Promise<string> {
    const port = this.port("n1") + 2 * this.names.length;
    const [endpoint, peerUrl] = [`${this.host}:${port}`, `http://${this.host}:${port + 1}`];
    const add = ["--endpoints", this.endpoint(), "member", "add", "learner", "--learner", "--peer-urls", peerUrl];
    await until("the learner is added", async () => (await run(etcdProgram("etcdctl"), add)).status === 0);
    const flags = argumentsOf({
      "--name": "learner",
      "--data-dir": this.dataDir("learner"),
      "--initial-cluster": [...this.names.map((name) => `${name}=${this.peerUrl(name)}`), `learner=${peerUrl}`].join(),
      "--initial-cluster-state": "existing",
      "--initial-advertise-peer-urls": peerUrl,
      "--listen-peer-urls": peerUrl,
      "--listen-client-urls": `http://${endpoint}`,
      "--advertise-client-urls": `http://${endpoint}`,
    });
    return this.startBeside("learner", flags, endpoint, "/version");
  }

  /** Starts `etcd grpc-proxy` in front of all members, and returns its endpoint once it serves. */
  startProxy(): Promise<string> {
    const endpoint = `${this.host}:${this.port("n1") + 2 * this.names.length + 2}`;
    const flags = argumentsOf({
      "--endpoints": this.names.map((name) => this.endpoint(name)).join(),
      "--listen-addr": endpoint,
      "--advertise-client-url": endpoint,
      "--data-dir": this.dataDir("proxy"),
    });
    return this.startBeside("proxy", ["grpc-proxy", "start", ...flags], endpoint, "/health");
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

  private async startBeside(name: string, args: readonly string[], endpoint: string, probe: string): Promise<string> {
    this.add(name, this.spawn(name, [etcdProgram("etcd"), ...args]));
    await this.started(name, async () => (await fetch(`http://${endpoint}${probe}`)).ok);
    return endpoint;
  }

  private async restore(name: string): Promise<void> {
    const { snapshot } = this.options;
    if (snapshot === undefined) return;
    const args = ["snapshot", "restore", snapshot, ...this.memberFlags(name)];
    const { status, stderr } = await run(etcdProgram("etcdctl"), args);
    assert.equal(status, 0, stderr);
  }

  /**
   * Checks a member's `/health`. Unlike etcdctl's health check, this works without a user when authentication is on.
   */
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
