/**
 * The clusters of the table of faults. Quorate and the original get the same flags or the same zoo.cfg, with the
 * default timeouts, and each member runs on a simulated host of its own.
 */

import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";

import type { Hosts } from "@quorate/testkit/hosts";
import { etcdProgram } from "@quorate/testkit/peers/installed";
import { argumentsOf } from "@quorate/testkit/programs";
import { Servers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import { zookeeperCommand } from "@quorate/testkit/zookeeper-ensemble";

import { type FreezableDisk, mountFreezable } from "../node/disk.ts";

const START_MS = 120_000;
const STATUS_MS = 2000;

export interface MembersOptions {
  readonly hosts: Hosts;
  readonly size: number;
  /** The script of the `quorate` command, or undefined to run the original. */
  readonly quorate: string | undefined;
}

export abstract class Members extends Servers<string> {
  readonly names: readonly string[];
  readonly hosts: Hosts;
  /** The port at which every member serves its clients. */
  abstract readonly port: number;
  protected readonly quorate: string | undefined;
  private readonly disks = new Map<string, FreezableDisk>();

  constructor({ hosts, size, quorate }: MembersOptions) {
    super();
    this.hosts = hosts;
    this.quorate = quorate;
    this.names = Array.from({ length: size }, (_, at) => `${quorate === undefined ? "o" : "q"}${at + 1}`);
  }

  /** Starts all members, each on a file system that can be frozen, and waits until they serve. */
  async start(): Promise<void> {
    for (const name of this.names) {
      this.hosts.add(name);
      fs.mkdirSync(this.volume(name));
      const disk = mountFreezable(`${this.volume(name)}.image`, this.volume(name));
      if (disk === undefined) throw new Error("cannot mount a loop device");
      this.disks.set(name, disk);
    }
    for (const name of this.names) this.launch(name);
    for (const name of this.names) await this.process(name).until(`${name} serves`, () => this.roleOf(name), START_MS);
  }

  launch(name: string): void {
    this.add(name, this.spawn(name, [...this.hosts.runOn(name), ...this.commandOf(name)]));
  }

  endpoint(name: string): string {
    return `${this.hosts.clientAddress(name)}:${this.port}`;
  }

  /** The directory with all of a member's data. */
  data(name: string): string {
    return path.join(this.volume(name), "data");
  }

  disk(name: string): FreezableDisk {
    return this.disks.get(name)!;
  }

  leader(): Promise<string> {
    return until("a member leads", async () => {
      const roles = await Promise.all(this.names.map((name) => this.roleOf(name)));
      return this.names[roles.indexOf("leader")];
    });
  }

  override async stop(): Promise<void> {
    // A process that waits for a frozen disk cannot be killed.
    for (const disk of this.disks.values()) disk.thaw();
    await this.killAll();
    for (const disk of this.disks.values()) disk.unmount();
    await super.stop();
  }

  private volume(name: string): string {
    return this.dataDir(name);
  }

  protected abstract commandOf(name: string): readonly string[];
  /** Resolves to undefined, or rejects, while the member has no leader. */
  protected abstract roleOf(name: string): Promise<"leader" | "follower" | undefined>;
}

export class EtcdMembers extends Members {
  readonly port = 2379;

  protected commandOf(name: string): readonly string[] {
    const peerUrl = (member: string): string => `http://${this.hosts.dnsName(member)}:2380`;
    const flags = argumentsOf({
      "--name": name,
      "--data-dir": this.data(name),
      "--listen-client-urls": `http://${this.endpoint(name)}`,
      "--advertise-client-urls": `http://${this.endpoint(name)}`,
      "--listen-peer-urls": "http://0.0.0.0:2380",
      "--initial-advertise-peer-urls": peerUrl(name),
      "--initial-cluster": this.names.map((member) => `${member}=${peerUrl(member)}`).join(),
    });
    return [...(this.quorate ? [process.execPath, this.quorate, "etcd"] : [etcdProgram("etcd")]), ...flags];
  }

  protected async roleOf(name: string): Promise<"leader" | "follower" | undefined> {
    const request = { method: "POST", body: "{}", signal: AbortSignal.timeout(STATUS_MS) };
    const response = await fetch(`http://${this.endpoint(name)}/v3/maintenance/status`, request);
    const { leader, header } = (await response.json()) as { leader?: string; header: { member_id: string } };
    if (leader === undefined) return undefined;
    return leader === header.member_id ? "leader" : "follower";
  }
}

export class ZooKeeperMembers extends Members {
  readonly port = 2181;

  protected commandOf(name: string): readonly string[] {
    const { names, hosts } = this;
    fs.mkdirSync(this.data(name), { recursive: true });
    fs.writeFileSync(path.join(this.data(name), "myid"), `${names.indexOf(name) + 1}`);
    const servers = names.map((member, at) => `server.${at + 1}=${hosts.dnsName(member)}:2888:3888`);
    const lines = [
      "tickTime=2000",
      "initLimit=10",
      "syncLimit=5",
      `dataDir=${this.data(name)}`,
      `clientPort=${this.port}`,
      "admin.enableServer=false",
      ...(names.length > 1 ? servers : []),
    ];
    const file = path.join(this.directory, `${name}.cfg`);
    fs.writeFileSync(file, `${lines.join("\n")}\n`);
    return [...zookeeperCommand(this.quorate === undefined ? "3.9" : undefined, this.quorate), file];
  }

  protected async roleOf(name: string): Promise<"leader" | "follower" | undefined> {
    const socket = net.connect(this.port, this.hosts.clientAddress(name));
    socket.setTimeout(STATUS_MS, () => socket.destroy());
    socket.write("srvr");
    const mode = /Mode: (\w+)/.exec(await text(socket))?.[1];
    if (mode === undefined) return undefined;
    return mode === "follower" ? "follower" : "leader";
  }
}
