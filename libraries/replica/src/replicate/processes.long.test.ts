import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";

const NAMES = ["n1", "n2", "n3"] as const;
const SOME = 20;

/** The instances of a service, each in its own process. */
class Instances {
  /** The tickets that each instance has printed. */
  readonly tickets = new Map<string, number[]>(NAMES.map((name) => [name, []]));
  private readonly directory: string;
  private readonly cluster: string;
  private readonly processes = new Map<string, ChildProcess>();

  constructor(directory: string) {
    this.directory = directory;
    const addresses = NAMES.map((name) => [name, `${ownAddress()}:7501`] as const);
    this.cluster = JSON.stringify(Object.fromEntries(addresses));
  }

  /**
   * @param step - The difference between consecutive tickets. It stands in for the version of the application's code.
   */
  start(name: string, step: number): void {
    const program = fileURLToPath(new URL("tickets.fixture.js", import.meta.url));
    const args = [program, name, path.join(this.directory, name), this.cluster, String(step)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    this.processes.set(name, child);
    createInterface(child.stdout).on("line", (line) => {
      this.tickets.get(name)!.push(Number(line));
    });
  }

  async kill(name: string): Promise<void> {
    const child = this.processes.get(name)!;
    if (child.exitCode !== null) return;
    const ended = once(child, "close");
    child.kill("SIGKILL");
    await ended;
  }

  /** Waits until the named instances have printed more tickets. */
  async work(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      const tickets = this.tickets.get(name)!;
      const wanted = tickets.length + SOME;
      while (tickets.length < wanted) {
        assert.equal(this.processes.get(name)!.exitCode, null, `${name} has ended`);
        await pause(10);
      }
    }
  }
}

test("the instances of a service form a cluster that survives kill -9 and new code on each of them", async (t) => {
  const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-instances-"));
  const instances = new Instances(directory);
  t.after(async () => {
    await Promise.all(NAMES.map((name) => instances.kill(name)));
    await rm(directory, { recursive: true });
  });
  for (const name of NAMES) instances.start(name, 10);
  await instances.work(...NAMES);
  for (const name of NAMES) {
    await instances.kill(name);
    await instances.work(...NAMES.filter((other) => other !== name));
    instances.start(name, 1);
    await instances.work(name);
  }
  for (const own of instances.tickets.values()) {
    assert.deepEqual(
      own,
      own.toSorted((a, b) => a - b),
      "tickets only grow",
    );
  }
  const all = [...instances.tickets.values()].flat();
  assert.equal(new Set(all).size, all.length, "no ticket was handed out twice");
});
