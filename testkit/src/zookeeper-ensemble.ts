/** Three ZooKeeper servers of Quorate, each configured by an ordinary zoo.cfg, on addresses of their own. */

import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { until } from "./wait.ts";
import { Wires } from "./proxy.ts";

export const QUORATE: string = fileURLToPath(
  new URL("../../apps/cli/bin/quorate.mjs", import.meta.url),
);

const SERVERS = [1, 2, 3] as const;
/** Loopback addresses that no other process of this machine uses, so the ports can be fixed. */
const HOST = `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;

const FAULTS = ["kill", "cut off", "pause"] as const;
/** Duration of a fault: longer than an election. */
const FAULT_MS = 2000;
const CALM_MS = 1000;

export class Ensemble {
  readonly host: string = HOST;
  readonly directory: string = mkdtempSync(path.join(tmpdir(), "quorate-zookeeper-"));
  private readonly processes = new Map<number, ChildProcess>();
  private readonly logs = new Map<number, string>();
  private wires: Wires<string> | undefined;

  get servers(): string {
    return SERVERS.map((id) => `${HOST}:${this.port(id)}`).join(",");
  }

  port(id: number): number {
    return 2180 + id;
  }

  /** @param settings - Further lines of each zoo.cfg. */
  async start(...settings: readonly string[]): Promise<void> {
    for (const id of SERVERS) {
      this.configure(id, SERVERS, settings);
      this.launch(id);
    }
    await this.serves();
  }

  /** Starts the servers with a network between them that can be cut. Their names there are their numbers. */
  async startWired(): Promise<Wires<string>> {
    const names = SERVERS.map(String);
    const wires = new Wires(names, (name) => ({ host: HOST, port: peerPort(Number(name)) }));
    this.wires = wires;
    await wires.open();
    for (const id of SERVERS) {
      this.configure(id, SERVERS, [], (member) => {
        if (member === id) return this.member(id);
        return `${wires.address(`${id}`, `${member}`)}:${electionPort(member)}`;
      });
      this.launch(id);
    }
    await this.serves();
    return wires;
  }

  /** Writes the zoo.cfg of a server, with `members` and further settings. */
  configure(
    id: number,
    members: readonly number[],
    settings: readonly string[],
    addressOf: (member: number) => string = (member) => this.member(member),
  ): void {
    const dataDir = path.join(this.directory, `${id}`);
    mkdirSync(dataDir);
    writeFileSync(path.join(dataDir, "myid"), `${id}`);
    const lines = [
      "tickTime=1000",
      `dataDir=${dataDir}`,
      `clientPort=${this.port(id)}`,
      `clientPortAddress=${HOST}`,
      "admin.enableServer=false",
      `quorate.engine=${process.env["QUORATE_TEST_ENGINE"] ?? "zab"}`,
      ...settings,
      ...members.map((member) => `server.${member}=${addressOf(member)}`),
    ];
    writeFileSync(path.join(this.directory, `${id}.cfg`), `${lines.join("\n")}\n`);
  }

  /** The address of a server for the others, as in zoo.cfg. */
  member(id: number): string {
    return `${HOST}:${peerPort(id)}:${electionPort(id)}`;
  }

  launch(id: number): void {
    const file = path.join(this.directory, `${id}.cfg`);
    const child = spawn(process.execPath, [QUORATE, "zookeeper", file], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.processes.set(id, child);
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (bytes: Buffer) => this.logs.set(id, this.log(id) + bytes.toString()));
    }
  }

  /** The output of all processes of a server so far. */
  log(id: number): string {
    return this.logs.get(id) ?? "";
  }

  /** Kills a server's process. */
  async kill(id: number): Promise<void> {
    const child = this.processes.get(id)!;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => {
      child.once("exit", resolve);
    });
    child.kill("SIGKILL");
    await ended;
  }

  /**
   * Kills, cuts off and pauses one server after the other, every second time the leader, until `work` has ended. Needs
   * {@link startWired}.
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
    else if (fault === "cut off") this.wires?.isolate(`${id}`);
    else this.signal(id, "SIGSTOP");
    await pause(FAULT_MS);
    if (fault === "kill") this.launch(id);
    else if (fault === "cut off") this.wires?.repair("lost");
    else this.signal(id, "SIGCONT");
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.processes.get(id)!.kill(signal);
  }

  /** Waits until all servers have a leader. */
  async serves(): Promise<void> {
    for (const id of SERVERS) {
      await until(`server ${id} has a leader`, async () => {
        return /Mode: (leader|follower)/.test(await this.word(id, "srvr"));
      });
    }
  }

  /** The server that leads. */
  async leader(): Promise<number> {
    return until("a server leads", async () => {
      const words = await Promise.all(SERVERS.map((id) => this.word(id, "srvr")));
      return SERVERS[words.findIndex((answer) => answer.includes("Mode: leader"))];
    });
  }

  async word(id: number, word: string): Promise<string> {
    const socket = net.connect(this.port(id), HOST);
    socket.write(word);
    return text(socket);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.processes.keys()].map((id) => this.kill(id)));
    await this.wires?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function peerPort(id: number): number {
  return 2880 + id;
}

function electionPort(id: number): number {
  return 3880 + id;
}
