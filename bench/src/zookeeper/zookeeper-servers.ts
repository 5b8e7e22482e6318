/** Three ZooKeeper servers, ours or Apache's, from the same zoo.cfg files. */

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { quorateIn } from "../clusters.ts";
import { create, ZooKeeperSession } from "./zookeeper-session.ts";

/** Where Debian's package puts the classes. */
const JARS = "/usr/share/java/*";
const MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
const IDS = [1, 2, 3];
const RETRY_MS = 5;

export interface ServerKind {
  readonly name: string;
  readonly host: string;
  /** What starts a server, before the path of its zoo.cfg. */
  readonly command: readonly [string, ...string[]];
}

/** Loopback addresses that no other process uses, so that ports can be fixed. */
const KINDS: readonly ServerKind[] = [
  { name: "quorate", host: "127.77.0.1", command: [process.execPath, quorateIn(), "zookeeper"] },
  { name: "zookeeper", host: "127.77.0.2", command: ["java", "-cp", JARS, MAIN] },
];

/** Both kinds, or ours alone where Debian's package is missing. */
export function serverKinds(): readonly ServerKind[] {
  if (existsSync("/usr/share/java/zookeeper.jar")) return KINDS;
  console.error("Debian's package zookeeper is not installed: no peer to compare with");
  return KINDS.slice(0, 1);
}

export class ZooKeeperServers {
  readonly name: string;
  readonly host: string;
  readonly ports: readonly number[] = IDS.map((id) => 2180 + id);
  /** Milliseconds from the start of the processes to the first node that a client has created. */
  firstWriteMs = 0;
  private readonly directory: string = mkdtempSync(path.join(tmpdir(), "zookeeper-bench-"));
  private readonly processes: readonly ChildProcess[];

  /** Resolves when all servers accept clients. */
  static async start(kind: ServerKind): Promise<ZooKeeperServers> {
    const began = performance.now();
    const servers = new ZooKeeperServers(kind);
    await Promise.race(servers.ports.map((port) => servers.write(port)));
    servers.firstWriteMs = performance.now() - began;
    await Promise.all(servers.ports.map((port) => servers.write(port)));
    return servers;
  }

  private constructor({ name, host, command }: ServerKind) {
    this.name = name;
    this.host = host;
    const members = IDS.map((id) => `server.${id}=${host}:${2880 + id}:${3880 + id}`);
    this.processes = IDS.map((id) => {
      const dataDir = path.join(this.directory, `${id}`);
      mkdirSync(dataDir);
      writeFileSync(path.join(dataDir, "myid"), `${id}`);
      const settings = ["tickTime=2000", "initLimit=10", "syncLimit=5", "maxClientCnxns=0"];
      const own = [`dataDir=${dataDir}`, `clientPort=${2180 + id}`, `clientPortAddress=${host}`];
      const file = path.join(this.directory, `${id}.cfg`);
      const lines = [...settings, ...own, "admin.enableServer=false", ...members, ""];
      writeFileSync(file, lines.join("\n"));
      const [program, ...args] = command;
      return spawn(program, [...args, file], { stdio: "ignore" });
    });
  }

  get pids(): readonly number[] {
    return this.processes.map(({ pid }) => pid!);
  }

  /** Resident memory of each process in MB. */
  get residentMegabytes(): readonly number[] {
    return this.pids.map((pid) => {
      const status = readFileSync(`/proc/${pid}/status`, "utf8");
      return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)![1]) / 1024);
    });
  }

  async stop(): Promise<void> {
    const ended = this.processes.map((child) => new Promise((resolve) => child.once("exit", resolve)));
    for (const child of this.processes) child.kill("SIGKILL");
    await Promise.all(ended);
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Tries until a server has created a node. */
  private async write(port: number): Promise<void> {
    for (;;) {
      try {
        const session = await ZooKeeperSession.open(this.host, port);
        await session.call(create(`/first-${port}`, 100));
        return session.close();
      } catch {
        await pause(RETRY_MS);
      }
    }
  }
}
