/** Starts clusters of three real processes for benchmarks: Quorate, and etcd if it is installed. */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import net, { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

import type { EngineName } from "@quorate/host";

export interface Cluster {
  readonly name: string;
  /** Client ports, in the order of the nodes. */
  readonly ports: readonly number[];
  /** Resolves when all processes serve. */
  readonly ready: Promise<unknown>;
  /** Returns the index of the leader. */
  readonly leader: () => Promise<number>;
  readonly pids: () => readonly number[];
  /** Number of durable writes to the logs of all nodes. */
  readonly syncs: () => Promise<number>;
  /** Kills a node with SIGKILL. */
  readonly kill: (node: number) => void;
  /** Stops all processes and starts them again with their data. Resolves once they have been started. */
  readonly restart: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** Returns the path of the `quorate` command in a checkout of this repository. Default: this one. */
export function quorateIn(checkout: string = fileURLToPath(new URL("../..", import.meta.url))): string {
  return path.join(checkout, "apps/cli/bin/quorate.mjs");
}

export function hasEtcd(): boolean {
  return spawnSync("etcd", ["--version"]).status === 0;
}

/**
 * @param engine - The consensus protocol, which is also the name of the cluster.
 * @param more - Further flags of `quorate up`.
 * @param checkout - Of the program, if it is not this one.
 */
export async function startQuorate(
  engine?: EngineName,
  more: readonly string[] = [],
  checkout?: string,
): Promise<Cluster> {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
  const base = await freeBlock();
  const flags = ["up", "--json", "--no-restart", "--port-base", String(base), ...more];
  if (engine !== undefined) flags.push("--consensus", `etcd=${engine}`);
  const launch = (): ChildProcess => {
    const args = [quorateIn(checkout), ...flags, "--data-dir", directory];
    return spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  };
  let child = launch();
  // Also if this process ends with an error.
  process.once("exit", () => child.kill());
  const nodes = readyLine(child).then((line) => (JSON.parse(line) as ReadyLine).nodes);
  let pids: readonly number[] = [];
  const ready = nodes.then((all) => (pids = all.map(({ pid }) => pid)));
  return {
    name: engine ?? checkout ?? "quorate",
    ports: [2, 22, 42].map((offset) => base + offset),
    ready,
    leader: () =>
      settled(async () => {
        const roles = await Promise.all((await nodes).map(({ http }) => roleOf(http)));
        return roles.indexOf("leader");
      }),
    pids: () => pids,
    syncs: async () => {
      const urls = (await nodes).map(({ http }) => `http://${http}`);
      return counted(urls, "quorate_log_syncs_total");
    },
    kill: (node) => process.kill(pids[node]!, "SIGKILL"),
    restart: async () => {
      await end([child]);
      child = launch();
    },
    stop: () => stop([child], directory),
  };
}

/** The output of `quorate up --json` when all nodes serve. */
interface ReadyLine {
  readonly nodes: readonly { readonly pid: number; readonly http: string }[];
}

export async function startEtcd(): Promise<Cluster> {
  const directory = mkdtempSync(path.join(tmpdir(), "etcd-bench-"));
  const ports = await Promise.all(Array.from({ length: 6 }, freePort));
  const url = (port: number | undefined): string => `http://127.0.0.1:${port ?? 0}`;
  const initial = [0, 1, 2].map((i) => `n${i}=${url(ports[2 * i + 1])}`).join(",");
  const launch = (i: number): ChildProcess =>
    spawn(
      "etcd",
      [
        "--name", `n${i}`, "--data-dir", path.join(directory, `n${i}`),
        "--listen-client-urls", url(ports[2 * i]), "--advertise-client-urls", url(ports[2 * i]),
        "--listen-peer-urls", url(ports[2 * i + 1]),
        "--initial-advertise-peer-urls", url(ports[2 * i + 1]),
        "--initial-cluster", initial, "--initial-cluster-state", "new",
        "--log-level", "error",
      ],
      { stdio: "ignore" },
    );
  let children = [0, 1, 2].map(launch);
  return {
    name: "etcd",
    ports: [0, 1, 2].map((i) => ports[2 * i]!),
    ready: Promise.resolve(),
    leader: () => settled(async () => etcdLeader([0, 1, 2].map((i) => url(ports[2 * i])))),
    pids: () => children.map(({ pid }) => pid!),
    syncs: () =>
      counted(
        [0, 1, 2].map((i) => url(ports[2 * i])),
        "etcd_disk_wal_fsync_duration_seconds_count",
      ),
    kill: (node) => children[node]!.kill("SIGKILL"),
    restart: async () => {
      await end(children);
      children = [0, 1, 2].map(launch);
    },
    stop: () => stop(children, directory),
  };
}

/** The sum of a counter over several nodes. */
async function counted(urls: readonly string[], counter: string): Promise<number> {
  const values = urls.map(async (url) => {
    const text = await (await fetch(`${url}/metrics`)).text();
    const line = text.split("\n").find((each) => each.startsWith(`${counter} `));
    if (line === undefined) throw new Error(`${url} has no counter ${counter}`);
    return Number(line.slice(counter.length));
  });
  return (await Promise.all(values)).reduce((sum, value) => sum + value, 0);
}

/** Repeats a request until there is a leader. */
async function settled(ask: () => Promise<number>): Promise<number> {
  for (;;) {
    const leader = await ask();
    if (leader >= 0) return leader;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function roleOf(http: string): Promise<string> {
  const response = await fetch(`http://${http}/status`);
  const { groups } = (await response.json()) as { readonly groups: readonly { role: string }[] };
  return groups[0]?.role ?? "";
}

/** The leader according to etcd's status, requested with its own client. */
function etcdLeader(endpoints: readonly string[]): number {
  const { stdout } = spawnSync(
    "etcdctl",
    ["--endpoints", endpoints.join(","), "endpoint", "status", "-w", "json"],
    { env: { ...process.env, ETCDCTL_API: "3" }, encoding: "utf8" },
  );
  const all = JSON.parse(stdout === "" ? "[]" : stdout) as readonly {
    readonly Endpoint: string;
    readonly Status: { readonly leader?: number; readonly header: { readonly member_id: number } };
  }[];
  const leader = all.find(({ Status }) => Status.leader === Status.header.member_id);
  return leader === undefined ? -1 : endpoints.indexOf(leader.Endpoint);
}

/** CPU time of some processes in seconds, user and system. */
export function cpuSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ");
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks / 100;
}

/** Resident memory (RSS) of each member. */
export function residentMegabytes({ pids }: Cluster): readonly number[] {
  return pids().map((pid) => {
    const [, kilobytes] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
    return Math.round(Number(kilobytes) / 1024);
  });
}

async function stop(children: readonly ChildProcess[], directory: string): Promise<void> {
  await end(children);
  rmSync(directory, { recursive: true, force: true });
}

async function end(children: readonly ChildProcess[]): Promise<void> {
  await Promise.all(
    children.map(async (child) => {
      if (child.exitCode !== null || child.signalCode !== null) return;
      const gone = new Promise((resolve) => child.once("exit", resolve));
      child.kill("SIGTERM");
      await gone;
    }),
  );
}

/** Waits for the line that a child prints when all nodes serve, and ignores others. */
function readyLine(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    createInterface({ input: child.stdout! }).on("line", (line) => {
      if (line.startsWith('{"event":"ready"')) resolve(line);
    });
    child.once("exit", () => reject(new Error("the cluster did not start")));
  });
}

export async function freePort(): Promise<number> {
  const server = net.createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** The first of a hundred consecutive free ports below the ephemeral range. */
export async function freeBlock(): Promise<number> {
  for (let base = 20_000; base < 32_000; base += 100) {
    const nodes = [0, 20, 40, 60, 80];
    const offsets = nodes.flatMap((node) => [0, 1, 2, 5, 6, 7, 12, 13].map((port) => node + port));
    const free = await Promise.all(offsets.map((offset) => isFree(base + offset)));
    if (free.every(Boolean)) return base;
  }
  throw new Error("no free block of ports");
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
