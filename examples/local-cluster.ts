// Several examples import this file. It runs `quorate up`, so each node of their cluster is a process that they can
// kill.

import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** A node, with the `host:port` of each service that it runs. */
export type LocalNode = { name: string; pid: number } & Record<"http" | "etcd" | "zookeeper" | "ethereum", string>;

/** Starts a cluster on free ports and with temporary data. `flags` are those of `quorate up`. */
export async function startCluster(...flags: string[]) {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-example-"));
  // This is the file that `npx quorate` runs.
  const command = fileURLToPath(new URL("quorate.js", import.meta.resolve("quorate")));
  const args = [command, "up", "--json", "--no-restart", "--port-base", "0", "--data-dir", dataDir, ...flags];
  const up = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(up, "exit");
  process.on("exit", () => up.kill());

  const reports = new EventEmitter();
  /** Waits until `quorate up` reports this event, and fails if it does not. */
  const reported = (event: "exited" | "leader") => once(reports, event, { signal: AbortSignal.timeout(30_000) });
  const nodes = await new Promise<LocalNode[]>((resolve, reject) => {
    createInterface(up.stdout).on("line", (line) => {
      const report = JSON.parse(line);
      if (report.event === "ready") resolve(report.nodes);
      reports.emit(report.event);
    });
    void exited.then(() => reject(new Error("the cluster has not started")));
  });

  /** Kills a node as `kill -9` does, so that it can neither save anything nor say goodbye. Waits until it is gone. */
  const kill = async (name: string) => {
    const node = nodes.find((each) => each.name === name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    process.kill(node.pid, "SIGKILL");
    await reported("exited");
  };
  /** Kills the leader, and waits until the other nodes have elected a new one. */
  const killLeader = async () => {
    const status = JSON.parse(await (await fetch(`http://${nodes[0]?.http}/status`)).text());
    await Promise.all([kill(status.groups[0].leader), reported("leader")]);
  };
  const close = async () => {
    up.kill();
    await exited;
    fs.rmSync(dataDir, { recursive: true });
  };
  return { nodes, kill, killLeader, close };
}
