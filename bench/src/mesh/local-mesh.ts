/** Runs a mesh of real members within this process, so that the process's processor time is that of the whole mesh. */

import { until } from "@quorate/testkit/wait";
import { Mesh } from "quorate/mesh";

const logger = { debug() {}, info() {}, warn() {}, error: console.error };

export function joined(seeds: readonly Mesh[]): Promise<Mesh> {
  return joinedAt(seeds.map(({ address }) => address));
}

export function joinedAt(addresses: readonly string[]): Promise<Mesh> {
  // With hundreds of seeds, this one thread makes both sides of every handshake, which can take longer than the
  // default.
  return Mesh.join({
    name: "member",
    cluster: "bench",
    listen: "127.0.0.1:0",
    seeds: addresses,
    logger,
    timeoutMs: 300_000,
  });
}

export async function meshOf(size: number): Promise<Mesh[]> {
  const members: Mesh[] = [];
  while (members.length < size) {
    members.push(await joined(members.slice(0, 3)));
    // All members share one thread, so let the news of a few joins spread before it gets more to do.
    if (members.length % 10 === 0)
      await until(
        "the news has spread",
        () => members.every((mesh) => mesh.members.length === members.length),
        300_000,
      );
  }
  await until("all know each other", () => members.every((mesh) => mesh.members.length === size), 300_000);
  return members;
}

export async function closeAll(members: readonly Mesh[]): Promise<void> {
  await Promise.all(members.map((mesh) => mesh.close({ timeoutMs: 0 })));
}

/** Returns the processor time in ms that this process uses until `work` has finished. */
export async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}
