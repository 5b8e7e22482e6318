/** ZooKeeper servers, Quorate's or Apache's, each configured by an ordinary zoo.cfg. */

import { mkdirSync, writeFileSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";

import { Network } from "./network.ts";
import { COMMAND } from "./node-process.ts";
import { peerFile } from "./peers/installed.ts";
import { Servers } from "./servers.ts";
import { until } from "./wait.ts";

export interface EnsembleOptions {
  /**
   * A version of Apache ZooKeeper; 3.8 is Debian's, and 3.4 needs the peer `zookeeper-3.4`. Default: the servers are
   * `quorate zookeeper`.
   */
  readonly apache?: "3.4" | "3.8" | "3.9";
  /** Number of servers, by default three. They are numbered from 1. A single server runs standalone. */
  readonly size?: number;
  /** Whether each server has an AdminServer. Default false. */
  readonly hasAdmin?: boolean;
  /** The script of the `quorate` command, to run another build than this one. */
  readonly command?: string;
}

const APACHE_MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
const DEBIAN_JARS = "/usr/share/java";
/** The only libraries that ZooKeeper 3.4 needs. */
const LOG_JARS = ["slf4j-api", "log4j-1.2"].map((name) => `${DEBIAN_JARS}/${name}.jar`);
/** The libraries of the AdminServer. */
const ADMIN_JARS = [
  ...["http", "io", "security", "server", "servlet", "util"].map((part) => `jetty9-${part}`),
  ...["annotations", "core", "databind"].map((part) => `jackson-${part}`),
  "servlet-api",
].map((name) => `${DEBIAN_JARS}/${name}.jar`);
/**
 * Timeout for the reply to a four-letter word. While Apache ZooKeeper starts, it leaves some connections open after it
 * has replied.
 */
const APACHE_ANSWER_MS = 1000;

const FAULTS = ["kill", "cut off", "pause"] as const;
/** Duration of a fault: longer than an election. */
const FAULT_MS = 2000;
const CALM_MS = 1000;

export class Ensemble extends Servers<number> {
  /** The ids of the ensemble's founding servers. */
  readonly ids: readonly number[];
  /** The version of Apache ZooKeeper that servers run when they are next started, or undefined for Quorate. */
  apache: EnsembleOptions["apache"];
  private readonly hasAdmin: boolean;
  private readonly command: string;
  private network: Network<number> | undefined;

  /** Sets up the ensemble without starting any server. */
  constructor({ apache, size = 3, hasAdmin = false, command = COMMAND }: EnsembleOptions = {}) {
    super();
    this.apache = apache;
    this.hasAdmin = hasAdmin;
    this.command = command;
    this.ids = Array.from({ length: size }, (_, index) => index + 1);
  }

  /** The connection string for clients. */
  get servers(): string {
    return this.ids.map((id) => `${this.host}:${this.port(id)}`).join(",");
  }

  port(id: number): number {
    return 2180 + id;
  }

  adminPort(id: number): number {
    return 8080 + id;
  }

  /** @param settings - Further lines of each zoo.cfg. */
  async start(...settings: readonly string[]): Promise<void> {
    const members = this.ids.length === 1 ? [] : this.ids;
    for (const id of this.ids) this.configure(id, members, settings);
    await this.launchAll();
  }

  /** Starts the servers with the files that they have, and waits until all serve. */
  async launchAll(jvmFlags: readonly string[] = []): Promise<void> {
    for (const id of this.ids) this.launch(id, jvmFlags);
    for (const id of this.ids) await this.started(id, () => this.isServing(id));
  }

  /** Starts the servers with a network between them that can be cut. */
  async startProxied(): Promise<void> {
    const network = new Network(this.ids);
    this.network = network;
    await network.open((id) => ({ host: this.host, port: peerPort(id) }));
    for (const id of this.ids) {
      this.configure(id, this.ids, [], (member) => {
        if (member === id) return this.member(id);
        return `${network.address(id, member)}:${electionPort(member)}`;
      });
      this.launch(id);
    }
    await this.serves();
  }

  /** Writes the zoo.cfg of a server, with `members` and further settings. */
  configure(
    id: number,
    members: readonly number[],
    settings: readonly string[],
    addressOf: (member: number) => string = (member) => this.member(member),
  ): void {
    const dataDir = this.dataDir(id);
    mkdirSync(dataDir, { recursive: true });
    writeFileSync(path.join(dataDir, "myid"), `${id}`);
    const lines = [
      "tickTime=1000",
      `dataDir=${dataDir}`,
      `clientPort=${this.port(id)}`,
      `clientPortAddress=${this.host}`,
      `admin.serverAddress=${this.host}`,
      this.hasAdmin ? `admin.serverPort=${this.adminPort(id)}` : "admin.enableServer=false",
      ...(this.apache === undefined
        ? [`quorate.engine=${process.env["QUORATE_TEST_ENGINE"] ?? "zab"}`]
        : ["initLimit=10", "syncLimit=5"]),
      ...settings,
      ...members.map((member) => `server.${member}=${addressOf(member)}`),
    ];
    writeFileSync(this.file(id), `${lines.join("\n")}\n`);
  }

  /** Returns the address at which the other servers reach a server, as written in a `server.N` line of zoo.cfg. */
  member(id: number): string {
    return `${this.host}:${peerPort(id)}:${electionPort(id)}`;
  }

  /** The path of a server's zoo.cfg. */
  file(id: number): string {
    return path.join(this.directory, `${id}.cfg`);
  }

  /**
   * Starts a server without waiting until it serves.
   *
   * @param jvmFlags - The flags that `zkServer.sh` would take from `SERVER_JVMFLAGS`.
   */
  launch(id: number, jvmFlags: readonly string[] = []): void {
    const command = [...zookeeperCommand(this.apache, this.command, jvmFlags), this.file(id)];
    this.add(id, this.spawn(id, command, { SERVER_JVMFLAGS: jvmFlags.join(" ") }));
  }

  /** Kills a server if it runs, starts it again, and waits until it has a leader. */
  async restart(id: number): Promise<void> {
    await this.kill(id);
    this.launch(id);
    await this.started(id, () => this.isServing(id));
  }

  /**
   * Injects faults until `work` has settled. It kills, partitions or pauses one server at a time, and every second
   * fault hits the leader. The ensemble must have been started with {@link startProxied}.
   */
  async disturbDuring<T>(work: Promise<T>): Promise<T> {
    const state: { isDone: boolean } = { isDone: false };
    const end = (): void => {
      state.isDone = true;
    };
    work.then(end, end);
    for (let turn = 0; !state.isDone; turn++) {
      const id = turn % 2 === 0 ? await this.leader() : (turn % 3) + 1;
      await this.disturb(id, FAULTS[turn % FAULTS.length]!);
      await this.serves();
      await pause(CALM_MS);
    }
    return work;
  }

  private async disturb(id: number, fault: (typeof FAULTS)[number]): Promise<void> {
    if (fault === "kill") await this.kill(id);
    else if (fault === "cut off") this.network?.isolate(id);
    else this.signal(id, "SIGSTOP");
    await pause(FAULT_MS);
    if (fault === "kill") this.launch(id);
    else if (fault === "cut off") this.network?.repair("lost");
    else this.signal(id, "SIGCONT");
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.process(id).signal(signal);
  }

  /** Waits until all servers have a leader. */
  async serves(): Promise<void> {
    for (const id of this.ids) {
      await until(`server ${id} has a leader`, () => this.isServing(id));
    }
  }

  /** The server that leads. */
  async leader(): Promise<number> {
    return until("a server leads", async () => {
      const words = await Promise.all(this.ids.map((id) => this.word(id, "srvr")));
      return this.ids[words.findIndex((answer) => answer.includes("Mode: leader"))];
    });
  }

  async word(id: number, word: string): Promise<string> {
    const socket = net.connect(this.port(id), this.host);
    if (this.apache !== undefined) socket.setTimeout(APACHE_ANSWER_MS, () => socket.destroy());
    socket.write(word);
    return text(socket);
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.network?.close();
  }

  private async isServing(id: number): Promise<boolean> {
    const mode = this.ids.length === 1 ? /Mode: standalone/ : /Mode: (leader|follower)/;
    return mode.test(await this.word(id, "srvr"));
  }
}

/**
 * The class path of ZooKeeper 3.9. Its own jar comes last, because that jar's manifest adds the system's older
 * libraries.
 */
export function zookeeperClassPath(): string {
  const parts = ["jars/*", "usr/share/java/zookeeper-jute.jar", "usr/share/java/zookeeper.jar"];
  return parts.map((part) => peerFile("zookeeper", part)).join(":");
}

/** Returns the command that starts a server. The caller appends the path of its zoo.cfg. */
export function zookeeperCommand(
  apache: EnsembleOptions["apache"],
  quorate: string = COMMAND,
  jvmFlags: readonly string[] = [],
): readonly string[] {
  if (apache === undefined) return [process.execPath, quorate, "zookeeper"];
  const jars = {
    "3.4": () => [peerFile("zookeeper-3.4", "usr/share/java/zookeeper.jar"), ...LOG_JARS],
    "3.8": () => [`${DEBIAN_JARS}/*`],
    "3.9": () => [zookeeperClassPath(), ...ADMIN_JARS],
  }[apache]();
  return ["java", ...jvmFlags, "-cp", jars.join(":"), APACHE_MAIN];
}

function peerPort(id: number): number {
  return 2880 + id;
}

function electionPort(id: number): number {
  return 3880 + id;
}
