/**
 * Gives a benchmark a network and a disk like those of members in different zones of a cloud.
 *
 * The benchmark starts again in namespaces of its own, under bench/slow-machine. There, every IP packet between two of
 * its processes is delayed, and so is every flush of a file, whichever program sends or flushes. Its temporary
 * directory is in memory, so that the machine's own disk adds nothing to a flush. The machine's network, mounts and
 * devices stay as they are, and the kernel removes all processes and files when the benchmark ends.
 *
 * This needs root, Linux 5.19 with TUN devices, iproute2 and a C compiler.
 */

import { spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net, { type AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";

import { installPeer, peerFile } from "@quorate/testkit/peers/installed";

export interface Delays {
  readonly roundTripMs: number;
  readonly flushMs: number;
}

/** The delays of all rows "with a network". */
const ZONES: Delays = { roundTripMs: 2, flushMs: 1 };
/** Whether the user has asked for those rows. */
export const HAS_NETWORK: boolean = process.argv.includes("--network");

/** The variable that names the file with each thread's number of flushes. It is set only inside the namespaces. */
const COUNTS = "SLOW_MACHINE_COUNTS";
const PROBES = 50;
/** How much longer than its delay a probe may take, because the processes and their cores need time to wake up. */
const toleranceMs = (delayMs: number): number => Math.max(0.5, delayMs / 2);

/** Returns a row's name, which says so if the benchmark runs with `--network`. */
export function rowName(what: string): string {
  return HAS_NETWORK ? `${what}, with a network` : what;
}

/**
 * Runs the rest of this program with the given delays. Call it before the program starts anything, because it runs the
 * program again from its beginning. Peers must have been installed by then, as no registry is reachable afterwards.
 *
 * @returns The time that a bare round trip really takes, in milliseconds.
 * @throws Error if the delays cannot be provided, or if a probe finds them too short or too long.
 */
export async function enterNetwork(delays: Delays = ZONES): Promise<number> {
  if (process.env[COUNTS] === undefined) process.exit(runAgain(delays));
  const { O_CREAT, O_WRONLY, O_DSYNC } = fs.constants;
  const file = path.join(os.tmpdir(), "probe");
  const [plain, synced] = [fs.openSync(file, O_CREAT | O_WRONLY), fs.openSync(file, O_WRONLY | O_DSYNC)];
  const server = net.createServer({ noDelay: true }, (socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = net.connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, noDelay: true });
  await once(client, "connect");
  const roundTripMs = await probe("a round trip", delays.roundTripMs, () => (client.write("x"), once(client, "data")));
  await probe("fsync", delays.flushMs, () => fs.fsyncSync(plain));
  await probe("fdatasync", delays.flushMs, () => fs.fdatasyncSync(plain));
  await probe("a write with O_DSYNC", delays.flushMs, () => fs.writeSync(synced, "x", 0));
  client.end();
  server.close();
  for (const descriptor of [plain, synced]) fs.closeSync(descriptor);
  return roundTripMs;
}

/**
 * Runs a load that writes, and checks that the delays have applied to this system. Without a network, it only runs it.
 *
 * @param pids - The system's servers.
 * @throws Error if a server has had no flush delayed, or if any packet has avoided the delay or was dropped.
 */
export async function verified<T>(system: string, pids: readonly number[], load: () => Promise<T>): Promise<T> {
  if (process.env[COUNTS] === undefined) return load();
  const before = { flushes: pids.map(flushesOf), packets: sentOn("slow").packets };
  const result = await load();
  if (pids.some((pid, i) => flushesOf(pid) <= before.flushes[i]!)) {
    throw new Error(`a server of ${system} has had no flush delayed, so the comparison would not be fair`);
  }
  const { packets, dropped } = sentOn("slow");
  if (packets === before.packets || dropped > 0 || sentOn("lo").packets > 0) {
    throw new Error(`the network has not delayed and delivered all packets of ${system}`);
  }
  return result;
}

/** Runs this program in new namespaces, and returns its exit status. */
function runAgain({ roundTripMs, flushMs }: Delays): number {
  const namespaces = ["--net", "--mount", "--pid", "--mount-proc", "--kill-child"];
  if (spawnSync("unshare", [...namespaces, "true"]).status !== 0) {
    throw new Error("a benchmark with a network needs namespaces of its own: run it as root on Linux");
  }
  installPeer("slow-machine");
  using disk = fs.mkdtempDisposableSync(path.join(os.tmpdir(), "quorate-disk-"));
  const counts = path.join(disk.path, "flushes");
  const onDisk = ["sh", "-c", 'mount -t tmpfs none "$TMPDIR" && exec "$@"', "sh"];
  const slowly = [peerFile("slow-machine", "slow-machine"), `${500 * roundTripMs}`, `${1000 * flushMs}`, counts];
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...process.env, TMPDIR: disk.path, [COUNTS]: counts };
  return spawnSync("unshare", [...namespaces, ...onDisk, ...slowly, ...again], { env, stdio: "inherit" }).status ?? 1;
}

/** Checks that an action takes as long as it should, and prints and returns its time in milliseconds. */
async function probe(what: string, expectedMs: number, action: () => unknown): Promise<number> {
  const times: number[] = [];
  while (times.length < PROBES) {
    const startMs = performance.now();
    await action();
    times.push(performance.now() - startMs);
  }
  // The fastest attempt shows the delay itself, because other work on the machine only adds time.
  const fastestMs = Math.min(...times);
  const found = `${what} takes ${fastestMs.toFixed(2)} ms`;
  if (fastestMs < expectedMs || fastestMs > expectedMs + toleranceMs(expectedMs)) {
    throw new Error(`this machine cannot provide the benchmark's delays: ${found} instead of ${expectedMs} ms`);
  }
  console.error(found);
  return fastestMs;
}

/** The number of delayed flushes of a process's current threads. */
function flushesOf(pid: number): number {
  const [file, count] = [fs.openSync(process.env[COUNTS]!, "r"), new Uint32Array(1)];
  let sum = 0;
  for (const thread of fs.readdirSync(`/proc/${pid}/task`)) {
    fs.readSync(file, count, { position: count.byteLength * Number(thread) });
    sum += count[0]!;
  }
  fs.closeSync(file);
  return sum;
}

/** The counters of a network device's outgoing packets. */
function sentOn(device: string): { readonly packets: number; readonly dropped: number } {
  const [, line] = new RegExp(`^ *${device}: *(.*)`, "m").exec(fs.readFileSync("/proc/net/dev", "utf8"))!;
  const counters = line!.split(/ +/).map(Number);
  return { packets: counters[9]!, dropped: counters[11]! };
}
