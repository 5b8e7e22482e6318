/** Clusters of `serf` agents and `quorate` agents, in any mix. Each agent has an address of its own. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { ownAddress } from "../addresses.ts";
import { COMMAND } from "../node-process.ts";
import { Program, type Ran, run } from "../programs.ts";
import { until, DEADLINE_MS } from "../wait.ts";

/** Which program an agent runs: "r" for the real `serf` from HashiCorp, or "q" for `quorate`. */
export type Kind = "r" | "q";

/** A member in the output of `serf`. */
export interface ListedMember {
  readonly name: string;
  readonly status: string;
  readonly tags: Readonly<Record<string, string>>;
}

export interface StartOptions {
  /** Agents to join, by name. */
  readonly join?: readonly string[];
  /** Extra flags for the agent, written with a single dash as `serf` expects. */
  readonly flags?: readonly string[];
  /** The path of the `quorate` command, for an agent of ours. Default: this checkout's. */
  readonly program?: string;
}

const JOINED = /Join completed/;
/** Matches the message that either kind of agent prints when a join times out. */
const LATE = /no address could be joined: .*no answer in time|Failed to join .*i\/o timeout/;

interface Agent {
  readonly kind: Kind;
  readonly name: string;
  readonly host: string;
  process: Program;
}

export class SerfCluster {
  readonly directory: string = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-serf-"));
  /** Flags of every `serf` command, such as a password. */
  flags: readonly string[] = [];
  private readonly agents = new Map<string, Agent>();

  /** Runs `play` with a cluster that is stopped afterwards. */
  static async with(play: (cluster: SerfCluster) => Promise<void>): Promise<void> {
    const cluster = new SerfCluster();
    try {
      await play(cluster);
    } catch (error) {
      cluster.printOutput();
      throw error;
    } finally {
      for (const { process } of cluster.agents.values()) process.kill();
      fs.rmSync(cluster.directory, { recursive: true });
    }
  }

  /** Prints the last output of the agents, for errors. */
  private printOutput(): void {
    for (const { kind, name, process } of this.agents.values()) {
      const text = `${process.stdout}${process.stderr}`;
      console.error(`--- ${name} (${kind === "q" ? "quorate" : "serf"})\n${text.slice(-3000)}`);
    }
  }

  get names(): readonly string[] {
    return [...this.agents.keys()];
  }

  /**
   * Starts an agent, or restarts it at its address, possibly with the other
   * program. Resolves when it runs and has joined.
   */
  async start(kind: Kind, name: string, options: StartOptions = {}): Promise<void> {
    for (const deadline = performance.now() + DEADLINE_MS; ;) {
      const process = this.launch(kind, name, options);
      await process.prints(/Serf agent running!/);
      if (options.join === undefined || options.join.length === 0) return;
      const output = (): string => process.stdout + process.stderr;
      await until(`${name} has joined or given up`, () => JOINED.test(output()) || LATE.test(output()));
      if (JOINED.test(output())) return;
      // The agent has ended because its join timed out: the local profile waits for one second, which
      // may be too short on a busy machine. It is started again.
      await process.ended();
      assert.ok(performance.now() < deadline, `${name} could not join: ${output()}`);
    }
  }

  private launch(kind: Kind, name: string, { join = [], flags = [], program = COMMAND }: StartOptions): Program {
    const before = this.agents.get(name);
    const host = before?.host ?? ownAddress();
    const given = [
      `-node=${name}`,
      `-bind=${host}:7946`,
      `-rpc-addr=${host}:7373`,
      `-event-handler=${this.handler(name)}`,
      ...join.map((other) => `-join=${this.address(other)}`),
      ...flags,
    ];
    const process =
      kind === "r"
        ? new Program("serf", ["agent", ...given])
        : new Program(globalThis.process.execPath, [program, "agent", ...given]);
    this.agents.set(name, { kind, name, host, process });
    return process;
  }

  /** Returns an event handler that logs user events and queries, and answers each query with the agent's name. */
  private handler(name: string): string {
    const log = this.eventsFile(name);
    return `user,query=echo "$SERF_EVENT $SERF_USER_EVENT$SERF_QUERY_NAME $(cat)" >> ${log}; test $SERF_EVENT = user || echo -n "this is $SERF_SELF_NAME"`;
  }

  private eventsFile(name: string): string {
    return path.join(this.directory, `${name}.events`);
  }

  /** Events and queries that the agent's handler received, in order. */
  received(name: string): readonly string[] {
    const file = this.eventsFile(name);
    if (!fs.existsSync(file)) return [];
    return fs
      .readFileSync(file, "utf8")
      .split("\n")
      .filter((line) => line !== "");
  }

  /** Writes a configuration file. Returns the flag that names it. */
  configuration(settings: Readonly<Record<string, unknown>>): string {
    const file = path.join(this.directory, `${Object.keys(settings).join("-")}.json`);
    fs.writeFileSync(file, JSON.stringify(settings));
    return `-config-file=${file}`;
  }

  /** Waits for an agent to exit, and resolves to its exit status. */
  ended(name: string): Promise<number | null> {
    return this.agent(name).process.ended();
  }

  address(name: string): string {
    return `${this.agent(name).host}:7946`;
  }

  rpcAddress(name: string): string {
    return `${this.agent(name).host}:7373`;
  }

  pid(name: string): number {
    return this.agent(name).process.pid;
  }

  private agent(name: string): Agent {
    const agent = this.agents.get(name);
    assert.ok(agent !== undefined, `no agent ${name}`);
    return agent;
  }

  /** Runs a `serf` command against an agent, whatever its exit status. */
  try(name: string, command: string, ...args: readonly string[]): Promise<Ran> {
    return run("serf", [command, `-rpc-addr=${this.rpcAddress(name)}`, ...this.flags, ...args]);
  }

  /** Runs a `serf` command that must succeed, and returns its output. */
  async serf(name: string, command: string, ...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.try(name, command, ...args);
    assert.equal(status, 0, `serf ${command} at ${name}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Starts a `serf` command that does not end, such as `monitor`. */
  follow(name: string, command: string, ...args: readonly string[]): Program {
    return new Program("serf", [command, `-rpc-addr=${this.rpcAddress(name)}`, ...args]);
  }

  /** The member list of an agent, sorted by name. */
  async members(name: string): Promise<readonly ListedMember[]> {
    const shown = JSON.parse(await this.serf(name, "members", "-format=json")) as {
      readonly members: readonly ListedMember[];
    };
    return shown.members
      .map(({ name: of, status, tags }) => ({ name: of, status, tags }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Waits until each agent in `by` reports the expected member list, written like `a alive, b failed`. */
  async agree(expected: string, by: readonly string[] = this.names, deadlineMs?: number): Promise<void> {
    const seen = new Map<string, string>();
    await until(
      `${by.join(", ")} see ${expected}`,
      async () => {
        for (const name of by) {
          const members = await this.members(name);
          const text = members.map(({ name: of, status }) => `${of} ${status}`).join(", ");
          seen.set(name, text);
          if (text !== expected) throw new Error(`${name} sees ${text}`);
        }
        return true;
      },
      deadlineMs,
    );
  }

  /** Waits until all agents list all others as alive. */
  allAlive(deadlineMs?: number): Promise<void> {
    const sorted = this.names.toSorted();
    return this.agree(sorted.map((name) => `${name} alive`).join(", "), sorted, deadlineMs);
  }

  pause(name: string): void {
    this.agent(name).process.pause();
  }

  resume(name: string): void {
    this.agent(name).process.resume();
  }

  async kill(name: string): Promise<void> {
    const { process } = this.agent(name);
    process.kill();
    await process.ended();
  }

  /** Makes the agent leave by SIGINT. Returns its exit status. */
  async interrupt(name: string): Promise<number | null> {
    const { process } = this.agent(name);
    await process.interrupt();
    return process.ended();
  }
}
