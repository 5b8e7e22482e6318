/** Members of `open` on the hosts of `simulate`, with a machine that keeps its state on a simulated disk. */

import { test } from "node:test";

import {
  backupOf,
  type Endpoint,
  open,
  type OpenOptions,
  type RunningReplica,
  type Storage,
  type Transport,
} from "@quorate/package/consensus";
import { type Host, io, type Self, simulate, type TestContext } from "@quorate/package/testing";

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Waits in virtual time. The time limit of the simulation ends a wait that never does. */
export async function eventually(holds: () => unknown): Promise<void> {
  while (!(await holds())) await sleep(50);
}

export interface Ledger {
  position: number;
  /** Each command, followed by the version that has applied it. */
  lines: string[];
  /** Only the digest shows this, so that a test can make a state differ without spoiling its reads. */
  noise: number;
}

export class LedgerMachine {
  state: Ledger;
  readonly version: number;
  private readonly member: Member;

  constructor(member: Member) {
    this.member = member;
    this.state = structuredClone(member.ledger);
    this.version = member.version;
    if (!member.isStored) Object.assign(this, { position: undefined });
  }

  position(): number {
    return this.state.position;
  }

  async apply(command: string, position: number, version: number): Promise<number> {
    while (this.member.hangs) await sleep(100);
    this.state.position = position;
    this.state.lines.push(`${command.trim()}/${Math.min(version, this.version)}`);
    // Most commands do not reach the disk at once, so a crash sets the machine back.
    if (Math.random() < 0.3) this.member.ledger = structuredClone(this.state);
    return this.state.lines.length;
  }

  digest(): string {
    return `${this.state.noise} ${this.state.lines.join()}`;
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const startMs = Date.now();
    yield new TextEncoder().encode(JSON.stringify(this.state));
    await sleep(this.member.snapshotMs);
    yield new Uint8Array(this.member.paddingBytes);
    this.member.snapshots.push([startMs, Date.now()]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>, position: number): Promise<void> {
    const all = await Array.fromAsync(chunks);
    await sleep(20);
    this.state = { ...JSON.parse(new TextDecoder().decode(all[0])), position };
    this.member.ledger = structuredClone(this.state);
    this.member.restores++;
  }
}

export type Replica = RunningReplica<LedgerMachine>;
type Settings = Partial<Pick<OpenOptions<LedgerMachine>, "protocol" | "checkpointBytes" | "cluster" | "restoreFrom">>;
type Message = { readonly to: string; readonly bytes: Uint8Array } | { readonly task: number };

export class Member {
  readonly name: string;
  /** The transport delivers only the messages that were sent to this address. */
  address: string;
  /** The `members` option. */
  members: Record<string, string> = {};
  settings: Settings;
  /** What is on the two disks: the log, and the machine's state. */
  blocks = new Map<number, Uint8Array>();
  ledger: Ledger = { position: 0, lines: [], noise: 0 };
  version = 1;
  /** False for a machine without `position`. Such a member must not be restarted. */
  isStored = true;
  hangs = false;
  snapshotMs = 30;
  paddingBytes = 0;
  /** When each snapshot began and ended. */
  readonly snapshots: (readonly [number, number])[] = [];
  restores = 0;
  readonly logged: string[] = [];
  failure: Error | undefined;
  /** These belong to the latest start, which may have crashed. Only look at them, and make calls with {@link run}. */
  replica: Replica | undefined;
  machine: LedgerMachine | undefined;
  private host: Host | undefined;
  private readonly context: TestContext;
  private readonly tasks: ((replica: Replica) => Promise<void>)[] = [];

  constructor(context: TestContext, name: string, settings: Settings) {
    this.context = context;
    this.name = name;
    this.address = `at-${name}`;
    this.settings = settings;
  }

  /** Starts the member, after a crash if it is running. */
  start(): void {
    this.replica = this.failure = undefined;
    if (this.host === undefined) this.host = this.context.host(this.name, (self) => this.main(self));
    else this.host.restart();
  }

  stop(): void {
    this.host!.crash();
    this.replica = undefined;
  }

  /** Loses the log, and by default the machine's state too. */
  wipe(ledger: Ledger = { position: 0, lines: [], noise: 0 }): void {
    this.stop();
    this.blocks = new Map();
    this.ledger = ledger;
  }

  /** Calls `task` on the member's host. If the host does not get it or crashes, this rejects after `limitMs`. */
  run<T>(task: (replica: Replica) => Promise<T>, limitMs: number = 15_000): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(Object.assign(new Error("no answer"), { outcome: "unknown" })), limitMs);
      const length = this.tasks.push((replica) =>
        task(replica)
          .then(resolve, reject)
          .finally(() => clearTimeout(timer)),
      );
      this.context.send(this.name, { task: length - 1 });
    });
  }

  lines(): Promise<string[]> {
    return this.run((replica) => replica.read(({ state }) => [...state.lines]));
  }

  private async main(self: Self): Promise<void> {
    let endpoint: Endpoint | undefined;
    let addresses: ReadonlyMap<string, string> = new Map();
    const checkAddress = (address: string): void => {
      if (!address.startsWith("at-")) throw new TypeError(`${address} is no address`);
    };
    const transport: Transport = {
      open: (own) => void (endpoint = own),
      setMembers(all) {
        for (const address of all.values()) checkAddress(address);
        addresses = all;
      },
      send(to, bytes) {
        if (addresses.get(to)?.startsWith(`at-${to}`)) self.send(to, { to: addresses.get(to), bytes });
      },
      close: () => void (endpoint = undefined),
    };
    self.onMessage((message: Message, from) => {
      // A member that has failed to open answers no task.
      if ("task" in message) void opening.then(this.tasks[message.task], () => {});
      else if (message.to === this.address) endpoint?.receive(from, message.bytes);
    });
    const log = (facts: unknown, text?: string): void => {
      this.logged.push(text ?? String(facts));
      self.log(text ?? String(facts));
    };
    this.machine = new LedgerMachine(this);
    const opening = open({
      ...this.settings,
      name: this.name,
      members: { ...this.members, [this.name]: this.address },
      machine: this.machine,
      transport,
      storage: storageIn(this.blocks),
      logger: {
        debug() {},
        info: (facts: unknown, text?: string) => self.log(text ?? String(facts)),
        warn: log,
        error: log,
      },
      onFatal: (error) => (this.failure = error),
    });
    await opening.then(
      (replica) => (this.replica = replica),
      (error: Error) => (this.failure = error),
    );
  }
}

function storageIn(blocks: Map<number, Uint8Array>): Storage {
  return {
    read: () => [...blocks],
    async write(index, block) {
      await io();
      blocks.set(index, block);
    },
    deleteBefore(end) {
      for (const index of blocks.keys()) if (index < end) blocks.delete(index);
    },
  };
}

/** Returns members that list each other, without starting them. */
export function membersOf(context: TestContext, names: string, settings: Settings = {}): Member[] {
  const members = Array.from(names, (name) => new Member(context, name, settings));
  for (const member of members) member.members = addressesOf(members);
  return members;
}

export function addressesOf(members: readonly Member[]): Record<string, string> {
  return Object.fromEntries(members.map(({ name, address }) => [name, address]));
}

/** Starts members, and resolves to them once each has served a read, with the leader first. */
export async function started(members: readonly Member[]): Promise<[Member, Member, Member]> {
  for (const member of members) member.start();
  for (const member of members) await eventually(() => member.lines().catch(() => false));
  const [first, second, third] = members.toSorted((a, b) => Number(b.replica!.isLeader) - Number(a.replica!.isLeader));
  return [first!, second!, third!];
}

export async function bytesOf(
  backup: AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>>,
): Promise<Uint8Array[]> {
  return Array.fromAsync(await backup);
}

/** Returns a backup of existing data, which is one line. */
export function backupWith(context: TestContext, line: string, paddingBytes: number = 0): Promise<Uint8Array[]> {
  const owner = new Member(context, "owner", {});
  owner.ledger.lines.push(line);
  owner.paddingBytes = paddingBytes;
  return bytesOf(backupOf(new LedgerMachine(owner)));
}

/** Defines a test that runs once in virtual time, without random faults. */
export function scenario(name: string, body: (context: TestContext) => Promise<void>): void {
  test(name, () => simulate({ seeds: 1, faults: [], timeLimitMs: 120_000 }, body));
}

/** Executes commands one after the other. Spaces at their ends make the log larger, but not the state. */
export function execute(member: Member, ...commands: string[]): Promise<void> {
  return member.run(async (replica) => {
    for (const command of commands) await replica.execute(command);
  });
}
