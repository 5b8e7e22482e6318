/**
 * Runs hundreds or thousands of real members of one Serf cluster on this machine, with Serf's unchanged `wan` profile.
 *
 *     npm run bench -w bench -- serf-members [--sizes 100,500,2000] [--only quorate,serf,simulator]
 *
 * Each member has its own UDP and TCP sockets on a loopback address. The first three are HashiCorp's agents, and the
 * others are `SerfAgent`s (quorate), or use HashiCorp's library (serf). The simulator plays the same steps:
 *
 * 1. Twenty members start in a second, and each joins through a random earlier one. The next twenty wait until the
 *    machine has room for them, because real members would each have a machine of their own.
 * 2. The benchmark waits until the gossip about the joins has died down, and the lists are full. Both times count from
 *    the last start.
 * 3. One of HashiCorp's agents sends an event.
 * 4. One member in fifty is killed, all at once.
 *
 * Each system tries the sizes in ascending order, until one has a false failure or overloads the machine. The last
 * table has the largest cluster in which all lists became full, the gossip ended, and no false failure was reported.
 *
 * The default sizes are 100 and 500, which take about a quarter of an hour in all. 2,000 real members need 6 GB of
 * memory. Each wait gives up after twenty minutes at the latest. Packets are counted for the whole machine, so nothing
 * else should send UDP.
 */

import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { Random } from "@quorate/kernel";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";

import { median } from "../figures.ts";
import { report, type Row } from "../report.ts";
import { AGENTS, RealCluster, type SerfCluster, SimulatedCluster, type Usage } from "./clusters.ts";
import { type MemberView, VICTIM } from "./member-view.ts";

const JOINS_PER_SECOND = 20;
/**
 * More members start only after a second in which no process has wanted more than this share of a core. The rest is for
 * the gossip about their joins, which would otherwise delay the answers to probes until members are suspected.
 */
const ROOM_CORES = 0.5;
/** The machine is overloaded if it has had no room for this long. */
const ROOM_MS = 180_000;
const LIMIT_MS = 1_200_000;
/** How long an idle cluster gets to complete its last lists. */
const REPAIR_MS = 60_000;
/**
 * The cluster is idle once a member sends no more than this many packets a second. A ping and an ack for each probe
 * make 0.4.
 */
const IDLE_PACKETS = 0.5;
/**
 * Members that wait for a core send few packets too. So the cluster is not idle while all of its members together use
 * more than this processor time in a second, which is one core.
 */
const BUSY_CPU_MS = 1000;
/** The time over which rates are measured: two probe intervals. */
const WINDOW_MS = 10_000;

const HOST = [
  process.execPath,
  ...process.execArgv,
  "--max-old-space-size=8000",
  fileURLToPath(new URL("member-worker.js", import.meta.url)),
];
const SYSTEMS: Readonly<Record<string, (names: readonly string[]) => SerfCluster>> = {
  quorate: (names) => new RealCluster(names, HOST),
  serf: (names) => new RealCluster(names, [peerFile("hashicorp-serf", "members")]),
  simulator: (names) => new SimulatedCluster(names),
};

/** Ends a trial whose cluster is too large for the machine. */
class TooLarge extends Error {}

class Trial {
  private readonly system: string;
  private readonly size: number;
  private readonly victims: number;
  /** The number of members whose views and costs are measured. */
  private readonly measured: number;
  private readonly cluster: SerfCluster;
  private readonly began: number;
  private fullAt: number | undefined;
  private areVictimsKilled = false;

  constructor(system: string, size: number) {
    this.system = system;
    this.size = size;
    this.victims = Math.ceil(size / 50);
    this.measured = size - AGENTS - this.victims;
    const isVictim = (number: number): boolean => number >= AGENTS && number < AGENTS + this.victims;
    this.cluster = SYSTEMS[system]!(Array.from({ length: size }, (_, i) => `${isVictim(i) ? VICTIM : "m"}${i}`));
    this.began = this.cluster.now;
  }

  /** @throws TooLarge at the first false failure, or if the machine is overloaded. */
  async run(): Promise<Row> {
    try {
      const figures = {};
      for (const step of [() => this.form(), () => this.spreadEvent(), () => this.detect()]) {
        const result = await step();
        this.say(JSON.stringify(result));
        Object.assign(figures, result);
      }
      await this.views();
      return { system: this.system, members: this.size, ...figures };
    } finally {
      await this.cluster.close();
    }
  }

  /** Whether every member has listed all others. */
  get hasFormed(): boolean {
    return this.fullAt !== undefined;
  }

  private async form(): Promise<Row> {
    const { cluster, size, measured } = this;
    for (let number = 0; number < AGENTS; number++) cluster.add(number, 0);
    await cluster.wait(2000);
    const [start, before] = [cluster.now, cluster.usage()];
    await this.startMembers();
    const lastStart = cluster.now;
    const idle = await this.untilIdle();
    // Only a push/pull repairs a list that gossip has left incomplete, and in a large cluster that can take many
    // minutes.
    await this.until("have a full list", ({ alive }) => alive === size, REPAIR_MS);
    const incomplete = (await this.views()).filter(({ alive }) => alive !== size).length;
    await this.compareWithAgents("alive", size);
    return {
      "starts, s": Math.round((lastStart - start) / 1000),
      "lists full, s": this.fullAt === undefined ? `${incomplete} not` : Math.round((this.fullAt - lastStart) / 1000),
      "idle, s": Math.round((idle.from - lastStart) / 1000),
      packets: shown((idle.used.packets - before.packets) / size),
      "CPU, ms": shown((idle.used.cpuMs - before.cpuMs) / measured),
      "idle packets/s": shown(idle.packets),
      "idle CPU, ms/s": shown(idle.cpuMs),
      "memory, kB": shown(cluster.usage().kilobytes / measured),
    };
  }

  private async startMembers(): Promise<void> {
    const { cluster, size } = this;
    const random = new Random(1);
    for (let number = AGENTS; number < size;) {
      let cores = 0;
      for (const end = Math.min(size, number + JOINS_PER_SECOND); number < end; number++) {
        // The seed has been running for at least five seconds, or is one of the first agents.
        cluster.add(number, random.below(Math.max(AGENTS, number - 5 * JOINS_PER_SECOND)));
        cores += (await cluster.demandDuring(1000 / JOINS_PER_SECOND)) / JOINS_PER_SECOND;
        if (number % 500 === 0) this.say(`${number} members have started`);
      }
      if (number === size) return;
      for (const deadline = cluster.now + ROOM_MS; cores > ROOM_CORES;) {
        if (cluster.now > deadline) throw new TooLarge(`the machine has no room for more than ${number} members`);
        cores = await cluster.demandDuring(1000);
      }
      await this.views();
    }
  }

  /**
   * Returns the members' views, and notes when all lists are full for the first time.
   *
   * @throws TooLarge if a member has reported a running member as failed.
   */
  private async views(): Promise<readonly MemberView[]> {
    const views = await this.cluster.views();
    // The report of a victim is false too, as long as it runs.
    if (views.some(({ falseFailures, killed }) => falseFailures > 0 || (killed > 0 && !this.areVictimsKilled))) {
      throw new TooLarge("a running member was reported as failed");
    }
    if (views.filter(({ alive }) => alive === this.size).length === this.measured) this.fullAt ??= this.cluster.now;
    return views;
  }

  /**
   * Waits until the gossip has died down. Returns since when it has, what was used until then, and a member's rates
   * after that.
   */
  private async untilIdle(): Promise<{ from: number; used: Usage; packets: number; cpuMs: number }> {
    const { cluster, size } = this;
    for (const deadline = cluster.now + LIMIT_MS; ;) {
      const [from, used] = [cluster.now, cluster.usage()];
      let views: readonly MemberView[] = [];
      while (cluster.now < from + WINDOW_MS) {
        await cluster.wait(WINDOW_MS / 5);
        views = await this.views();
      }
      const [seconds, after] = [(cluster.now - from) / 1000, cluster.usage()];
      const packets = (after.packets - used.packets) / size / seconds;
      const cpuMs = (after.cpuMs - used.cpuMs) / this.measured / seconds;
      const full = views.filter(({ alive }) => alive === size).length;
      this.say(`${full} full lists; ${shown(packets)} packets/s and ${shown(cpuMs)} ms/s each`);
      const isBusy = cpuMs * this.measured > BUSY_CPU_MS;
      if (packets <= IDLE_PACKETS && !isBusy) return { from, used, packets, cpuMs };
      if (cluster.now > deadline) throw new TooLarge("the gossip about the joins has not ended");
    }
  }

  private async spreadEvent(): Promise<Row> {
    const { cluster } = this;
    const sentAt = cluster.now;
    await cluster.sendEvent();
    const all = await this.until("have the event", ({ heardAt }) => heardAt > 0);
    const delays = (await cluster.views()).map(({ heardAt }) => (heardAt > 0 ? (heardAt - sentAt) / 1000 : Infinity));
    return { "event: half, s": shown(median(delays)), "all, s": all === "never" ? all : shown(Math.max(...delays)) };
  }

  private async detect(): Promise<Row> {
    this.cluster.killVictims();
    this.areVictimsKilled = true;
    const detected = await this.until(`report ${this.victims} failures`, ({ killed }) => killed >= this.victims);
    await this.compareWithAgents("failed", this.victims);
    return { "detection, s": detected };
  }

  /** Waits until a condition holds at all measured members, and returns how many seconds that took. */
  private async until(
    what: string,
    holds: (view: MemberView) => boolean,
    limitMs = LIMIT_MS,
  ): Promise<number | "never"> {
    const { cluster, measured } = this;
    const from = cluster.now;
    for (let round = 0; cluster.now < from + limitMs; round++) {
      const views = await this.views();
      const count = views.filter(holds).length;
      if (count === measured || round % 15 === 0) this.say(`${count} of ${measured} ${what}`);
      if (count === measured) return Math.round((cluster.now - from) / 1000);
      await cluster.wait(1000);
    }
    return "never";
  }

  /** Says whether HashiCorp's agents agree with the other members. */
  private async compareWithAgents(status: "alive" | "failed", expected: number): Promise<void> {
    const counts = await this.cluster.listedByAgents(status);
    if (counts.length > 0) this.say(`HashiCorp's agents list ${counts.join(", ")} of ${expected} members as ${status}`);
  }

  private say(text: string): void {
    console.error(
      `${this.system}, ${this.size} members, ${Math.round((this.cluster.now - this.began) / 1000)} s: ${text}`,
    );
  }
}

function shown(value: number): number | string {
  return Number.isNaN(value) ? "-" : Number(value.toPrecision(3));
}

const { values } = parseArgs({ options: { sizes: { type: "string" }, only: { type: "string" } }, strict: false });
const sizes = String(values.sizes ?? "100,500")
  .split(",")
  .map(Number)
  .toSorted((a, b) => a - b);
const systems = String(values.only ?? Object.keys(SYSTEMS)).split(",");
if (!sizes.every((size) => Number.isInteger(size) && size >= 10 && size <= 10_000))
  throw new Error("--sizes takes numbers from 10 to 10000");
if (!systems.every((system) => system in SYSTEMS)) throw new Error(`--only takes ${Object.keys(SYSTEMS).join(", ")}`);
installPeer("hashicorp-serf");
const rows: Row[] = [];
const largest: Row[] = [];
for (const system of systems) {
  const result = { system, members: 0, limit: "no larger size was tried" };
  for (const size of sizes) {
    const trial = new Trial(system, size);
    try {
      rows.push(await trial.run());
      if (trial.hasFormed) Object.assign(result, { members: size, limit: "no larger size was tried" });
      else result.limit = `at ${size}, some lists stayed incomplete`;
    } catch (error) {
      if (!(error instanceof TooLarge)) throw error;
      result.limit = `at ${size}, ${error.message}`;
      break;
    }
  }
  largest.push(result);
}
report(
  "Members of one Serf cluster. Packets, CPU time and memory are those of one member, from its start until the cluster is idle",
  rows,
);
report("The largest cluster that has formed without a false failure", largest);
