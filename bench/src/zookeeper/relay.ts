/**
 * The relay is a baseline for benchmarks: bare replicated writes, which show the best rate that the machine allows.
 * Three processes copy each request to their disks, and the first one replies when two have synced it. There are no
 * elections, checksums or state, and all clients connect to the leader. Requests and replies use ZooKeeper's framing.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

export interface Relay {
  readonly name: string;
  readonly host: string;
  /** The port of the leader. */
  readonly ports: readonly [number];
  readonly pids: readonly number[];
  readonly stop: () => Promise<void>;
}

export async function startRelay(): Promise<Relay> {
  const directory = mkdtempSync(path.join(tmpdir(), "relay-bench-"));
  const children: ChildProcess[] = [];
  const start = async (name: string, followers: readonly number[]): Promise<number> => {
    const args = [path.join(directory, name), ...followers.map(String)];
    const child = fork(new URL("./relay-worker.js", import.meta.url), args);
    children.push(child);
    const [port] = await once(child, "message");
    return Number(port);
  };
  const port = await start("leader", [await start("first", []), await start("second", [])]);
  return {
    name: "relay",
    host: "127.0.0.1",
    ports: [port],
    pids: children.map(({ pid }) => pid!),
    stop: async () => {
      // Stop the leader first, because it would fail if its followers went away.
      for (const child of children.toReversed()) {
        if (child.kill()) await once(child, "exit");
      }
      rmSync(directory, { recursive: true });
    },
  };
}
