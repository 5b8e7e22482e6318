/**
 * Runs hundreds or thousands of real members of one Serf cluster on this machine, with Serf's unchanged `wan` profile.
 *
 *     npm run bench -w bench -- serf-members [--sizes 100,500,2000] [--only quorate,serf,simulator]
 *
 * Each member has its own UDP and TCP sockets on a loopback address. The first three are HashiCorp's agents, and the
 * others are `SerfAgent`s (quorate), or use HashiCorp's library (serf). The simulator plays the same steps:
 *
 * 1. Twenty members start in each second, and each joins through a random earlier one.
 * 2. The benchmark waits until the gossip about the joins has died down, and the lists are full. Both times count from
 *    the last start.
 * 3. One of HashiCorp's agents sends an event.
 * 4. One member in fifty is killed, all at once.
 *
 * The default sizes are 100 and 500, which take about a quarter of an hour in all. 2,000 real members need 6 GB of
 * memory and at least ten minutes on two cores, and on a slow machine their gossip may never end. Each step gives up
 * after twenty minutes. Packets are counted for the whole machine, so nothing else should send UDP.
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

class Trial {
  private readonly system: string;
  private readonly size: number;
  private readonly victims: number;
  /** The number of members whose views and costs are measured. */
  private readonly measured: number;
  private readonly cluster: SerfCluster;
  private readonly began: number;
  private fullAt: number | undefined;

  constructor(system: string, size: number) {
    this.system = system;
    this.size = size;
    this.victims = Math.ceil(size / 50);
    this.measured = size - AGENTS - this.victims;
    const isVictim = (number: number): boolean => number >= AGENTS && number < AGENTS + this.victims;
    this.cluster = SYSTEMS[system]!(Array.from({ length: size }, (_, i) => `${isVictim(i) ? VICTIM : "m"}${i}`));
    this.began = this.cluster.now;
  }

  async run(): Promise<Row> {
    try {
      const figures = {};
      for (const step of [() => this.form(), () => this.spreadEvent(), () => this.detect()]) {
        const result = await step();
        this.say(JSON.stringify(result));
        Object.assign(figures, result);
      }
      const falseFailures = falseFailuresIn(await this.views());
      return { system: this.system, members: this.size, ...figures, "false failures": falseFailures };
    } finally {
      await this.cluster.close();
    }
  }

  private async form(): Promise<Row> {
    const { cluster, size, measured } = this;
    const random = new Random(1);
    for (let number = 0; number < AGENTS; number++) cluster.add(number, 0);
    await cluster.wait(2000);
    const [start, before] = [cluster.now, cluster.usage()];
    for (let number = AGENTS; number < size; number++) {
      // The seed has been running for at least five seconds, or is one of the first agents.
      cluster.add(number, random.below(Math.max(AGENTS, number - 5 * JOINS_PER_SECOND)));
      await cluster.wait(Math.max(0, start + (1000 * (number + 1 - AGENTS)) / JOINS_PER_SECOND - cluster.now));
      if (number % 500 === 0) this.say(`${number} members have started`);
    }
    const lastStart = cluster.now;
    const idle = await this.untilIdle();
    // Only a push/pull repairs a list that gossip has left incomplete, and in a large cluster that can take many
    // minutes.
    await this.until("have a full list", ({ alive }) => alive === size, REPAIR_MS);
    const incomplete = (await this.views()).filter(({ alive }) => alive !== size).length;
    await this.compareWithAgents("alive", size);
    return {
      "lists full, s": this.fullAt === undefined ? `${incomplete} not` : Math.round((this.fullAt - lastStart) / 1000),
      "idle, s": idle.hasEnded ? Math.round((idle.from - lastStart) / 1000) : "never",
      packets: shown((idle.used.packets - before.packets) / size),
      "CPU, ms": shown((idle.used.cpuMs - before.cpuMs) / measured),
      "idle packets/s": shown(idle.packets),
      "idle CPU, ms/s": shown(idle.cpuMs),
      "memory, kB": shown(cluster.usage().kilobytes / measured),
    };
  }

  /** Returns the members' views, and notes when all lists are full for the first time. */
  private async views(): Promise<readonly MemberView[]> {
    const views = await this.cluster.views();
    if (views.filter(({ alive }) => alive === this.size).length === this.measured) this.fullAt ??= this.cluster.now;
    return views;
  }

  /**
   * Waits until the gossip has died down. Returns since when it has, what was used until then, and a member's rates
   * after that.
   */
  private async untilIdle(): Promise<{ hasEnded: boolean; from: number; used: Usage; packets: number; cpuMs: number }> {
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
      this.say(
        `${full} full lists; ${falseFailuresIn(views)} false failures; ${shown(packets)} packets/s and ${shown(cpuMs)} ms/s each`,
      );
      const isBusy = cpuMs * this.measured > BUSY_CPU_MS;
      const hasEnded = packets <= IDLE_PACKETS && !isBusy;
      if (hasEnded || cluster.now > deadline) return { hasEnded, from, used, packets, cpuMs };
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
      if (count === measured || round % 15 === 0)
        this.say(`${count} of ${measured} ${what}; ${falseFailuresIn(views)} false failures`);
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

function falseFailuresIn(views: readonly MemberView[]): number {
  return views.reduce((sum, view) => sum + view.falseFailures, 0);
}

function shown(value: number): number | string {
  return Number.isNaN(value) ? "-" : Number(value.toPrecision(3));
}

const { values } = parseArgs({ options: { sizes: { type: "string" }, only: { type: "string" } }, strict: false });
const sizes = String(values.sizes ?? "100,500")
  .split(",")
  .map(Number);
const systems = String(values.only ?? Object.keys(SYSTEMS)).split(",");
if (!sizes.every((size) => Number.isInteger(size) && size >= 10 && size <= 10_000))
  throw new Error("--sizes takes numbers from 10 to 10000");
if (!systems.every((system) => system in SYSTEMS)) throw new Error(`--only takes ${Object.keys(SYSTEMS).join(", ")}`);
installPeer("hashicorp-serf");
const rows: Row[] = [];
for (const size of sizes) for (const system of systems) rows.push(await new Trial(system, size).run());
report(
  "Members of one Serf cluster. Packets, CPU time and memory are those of one member, from its start until the cluster is idle",
  rows,
);
