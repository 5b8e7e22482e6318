/** A machine and a cluster for the tests of `open`. */

import assert from "node:assert/strict";
import path from "node:path";
import type { TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";

import {
  type Chunks,
  type Machine,
  open,
  type OpenOptions,
  Refusal,
  type RunningReplica,
} from "@quorate/package/consensus";

/** A list of lines. Its asynchronous `apply` has two halves, and asserts that nothing else happens between them. */
export class Journal implements Machine<string, number> {
  lines: string[] = [];
  /** The positions that were passed to `apply`. */
  readonly positions: number[] = [];
  restores = 0;
  isApplying = false;
  /** `apply` waits for this between its halves. */
  gate: (line: string) => unknown = () => {};

  async apply(line: string, position: number): Promise<number> {
    assert.ok(!this.isApplying);
    if (line === "refuse") throw new Refusal("not this one");
    this.isApplying = true;
    this.positions.push(position);
    await this.gate(line);
    this.isApplying = false;
    return this.lines.push(line);
  }

  snapshot(): Chunks {
    assert.ok(!this.isApplying);
    return encoded(this.lines);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    assert.ok(!this.isApplying);
    this.restores++;
    this.lines = [];
    for await (const chunk of chunks) this.lines.push(Buffer.from(chunk).toString());
  }
}

/** A journal whose lines outlive its member, as if they were on a disk. */
export class StoredJournal extends Journal {
  constructor(lines: readonly string[] = []) {
    super();
    this.lines = [...lines];
  }

  position(): number {
    return this.lines.length;
  }
}

/** Reads the array lazily, so the stream would include commands that were applied in the meantime. */
export async function* encoded(lines: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const line of lines) yield Buffer.from(line);
}

type Settings = Partial<OpenOptions<Journal>>;

/** Members in this process, with TCP and data directories. */
export class Members {
  readonly addresses: Record<string, string>;
  readonly failures = new Map<string, Error>();
  /** macOS has only one loopback address. That is enough for the quick tests, which use these ports one at a time. */
  private readonly host = process.platform === "darwin" ? "127.0.0.1" : ownAddress();
  private readonly replicas = new Map<string, RunningReplica<Journal>>();
  private readonly machines = new Map<string, Journal>();
  private readonly directory: string;
  private readonly settings: Settings;

  constructor(t: TestContext, names: string, settings: Settings = {}) {
    this.addresses = Object.fromEntries(Array.from(names, (name) => [name, this.addressOf(name)]));
    this.directory = temporaryDirectory(t);
    this.settings = settings;
    atEnd(t, () => this.closeAll());
  }

  addressOf(name: string): string {
    return `${this.host}:${7000 + name.charCodeAt(0)}`;
  }

  dataDir(name: string): string {
    return path.join(this.directory, name);
  }

  replica(name: string): RunningReplica<Journal> {
    return this.replicas.get(name)!;
  }

  machine(name: string): Journal {
    return this.machines.get(name)!;
  }

  async open(name: string, settings: Settings = {}): Promise<RunningReplica<Journal>> {
    const machine = settings.machine ?? new Journal();
    const replica = await open({
      name,
      members: this.addresses,
      dataDir: this.dataDir(name),
      timeoutMs: DEADLINE_MS,
      onFatal: (error) => this.failures.set(name, error),
      ...this.settings,
      ...settings,
      machine,
    });
    this.replicas.set(name, replica);
    this.machines.set(name, machine);
    return replica;
  }

  /** Opens all founders, and resolves to their leader. */
  async openAll(): Promise<string> {
    const all = await Promise.all(Object.keys(this.addresses).map((name) => this.open(name)));
    return until("all know the leader", () => all.every((each) => each.leader === all[0]!.leader) && all[0]!.leader);
  }

  async closeAll(): Promise<void> {
    await Promise.all(Array.from(this.replicas.values(), (each) => each.close()));
  }

  lines(name: string): Promise<string[]> {
    return this.replica(name).read(({ lines }) => [...lines]);
  }
}
