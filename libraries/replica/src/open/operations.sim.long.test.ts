/**
 * Runs `open` under `simulate`, on the portable host. A cluster loses its majority and is recovered from one survivor.
 * An operator then does everything that the API offers, while clients work and the simulator injects its own faults.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { simulate, type TestContext } from "@quorate/package/testing";
import {
  addressesOf,
  backupWith,
  bytesOf,
  eventually,
  Member,
  membersOf,
  type Replica,
  sleep,
  started,
} from "./simulated.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 6);
const OPERATIONS = 8;

function pick<T>(items: readonly T[]): T {
  return items[Math.floor(Math.random() * items.length)]!;
}

/** Lets the errors pass that a fault explains. */
function tolerate(error: Error): undefined {
  if (!("outcome" in error)) throw error;
  return undefined;
}

class Scenario {
  members: Member[];
  private readonly context: TestContext;
  /** The place in the ledger of each acknowledged command, the commands that failed for sure, and all that was read. */
  private readonly acknowledged = new Map<string, number>();
  private readonly failed = new Set<string>();
  private readonly seen: string[][] = [];
  private commands = 0;
  private added = 0;

  constructor(context: TestContext, protocol: "raft" | "paxos" | "zab") {
    this.context = context;
    this.members = membersOf(context, "abc", { protocol, checkpointBytes: pick([300, 3000, 1 << 20]) });
    this.acknowledged.set("initial", 1);
  }

  async execute(member: Member): Promise<boolean> {
    const command = `c${++this.commands}`;
    try {
      this.acknowledged.set(command, await member.run((replica) => replica.execute(command)));
      return true;
    } catch (error) {
      tolerate(error as Error);
      if ((error as { outcome: string }).outcome === "never") this.failed.add(command);
      return false;
    }
  }

  async read(member: Member): Promise<void> {
    const least = Math.max(...this.acknowledged.values());
    const lines = await member.lines().catch(tolerate);
    if (lines === undefined) return;
    assert.ok(lines.length >= least, `${member.name} has read ${lines.length} of ${least} lines`);
    this.seen.push(lines);
  }

  /**
   * Loses two members right after an acknowledgement, and founds a new cluster on the survivor's backup while clients
   * call it.
   */
  async recover(): Promise<void> {
    const existing = await backupWith(this.context, "initial");
    for (const member of this.members) member.settings = { ...member.settings, restoreFrom: () => existing };
    const [a, b, c] = await started(this.members);
    for (const member of this.members) member.paddingBytes = 600_000;
    b.stop();
    for (let i = 0; i < 3; i++) await eventually(() => this.execute(a));
    a.stop();
    if (Math.random() < 0.5) c.start();
    let backup: Uint8Array[] | undefined;
    const take = (replica: Replica) => bytesOf(replica.backup({ survivor: true }));
    await eventually(async () => (backup = await c.run(take).catch(tolerate)));
    for (const member of this.members) {
      member.wipe();
      member.paddingBytes = 0;
      member.settings = { ...member.settings, cluster: "recovered", restoreFrom: () => backup! };
      member.start();
    }
    await Promise.all([this.execute(a), this.read(c), this.settle()]);
    for (const member of this.members) member.settings = { ...member.settings, restoreFrom: undefined };
  }

  readonly operations: Record<string, (member: Member) => Promise<unknown>> = {
    snapshot: (member) => member.run((replica) => replica.snapshot()).catch(tolerate),
    transfer: (member) => member.run((replica) => replica.transferLeadership()).catch(tolerate),
    backup: (member) => member.run((replica) => bytesOf(replica.backup())).catch(tolerate),
    add: async () => {
      const member = new Member(this.context, "defghijkl"[this.added++]!, this.members[0]!.settings);
      member.members = addressesOf(this.members);
      member.version = this.members[0]!.version;
      member.start();
      const [address, isVoter] = [pick([member.address, "mistyped"]), Math.random() < 0.5];
      await this.administer((replica) => replica.addMember(member.name, address, { isVoter }), /already has/);
      await this.administer((replica) => replica.updateMember(member.name, { address: member.address }));
      await this.administer((replica) => replica.updateMember(member.name, { isVoter: true }));
      this.members.push(member);
    },
    remove: async (member) => {
      if (this.members.length === 3) await this.operations["add"]!(member);
      this.members = this.members.filter((each) => each !== member);
      await this.administer((replica) => replica.removeMember(member.name), /not a member/);
    },
    move: async (member) => {
      const address = `${member.address}'`;
      await this.administer((replica) => replica.updateMember(member.name, { address }));
      member.address = address;
      member.members = addressesOf(this.members);
      member.start();
    },
    wipe: async (member) => {
      member.wipe(pick([undefined, member.ledger, { position: pick([2, 10_000]), lines: ["foreign"], noise: 0 }]));
      member.members = addressesOf(this.members);
      member.start();
    },
    hang: async (member) => {
      member.hangs = true;
      await eventually(() => this.members.some((each) => each !== member && each.replica?.isLeader));
      await sleep(5000);
      member.hangs = false;
    },
    diverge: async (member) => {
      member.machine!.state.noise++;
      await eventually(() => member.machine!.state.noise === 0 && member.ledger.noise === 0);
    },
    release: async () => {
      const version = this.members[0]!.version + 1;
      for (const member of this.members) {
        member.version = version;
        member.start();
        await sleep(1000);
      }
    },
  };

  /** Repeats a change of members until it succeeds, or is refused because an earlier attempt has. */
  private administer(change: (replica: Replica) => Promise<void>, done: RegExp = /^$/): Promise<void> {
    return eventually(() =>
      pick(this.members)
        .run(change)
        .then(
          () => true,
          (error: Error) => (tolerate(error), done.test(error.message)),
        ),
    );
  }

  /** Waits until each member serves and votes, as an operator does before taking the next one down. */
  async settle(): Promise<void> {
    const names = this.members.map(({ name }) => name).toSorted();
    const votersOf = async (replica: Replica) => {
      await replica.read(() => {});
      return replica.members.flatMap(({ name, isVoter }) => (isVoter ? [name] : [])).toSorted();
    };
    for (const member of this.members) {
      await eventually(async () => {
        assert.ifError(member.failure);
        return (await member.run(votersOf).catch(tolerate))?.join() === names.join();
      });
    }
  }

  async check(): Promise<void> {
    const [lines = [], ...others] = await Promise.all(this.members.map((member) => member.lines()));
    const commands = lines.map((line) => line.split("/")[0]!);
    assert.equal(new Set(commands).size, commands.length);
    for (const [command, place] of this.acknowledged) assert.equal(commands[place - 1], command);
    for (const command of this.failed) assert.ok(!commands.includes(command), command);
    for (const read of [...this.seen, ...others]) assert.deepEqual(read, lines.slice(0, read.length));
    await eventually(() => this.members.every(({ replica, version }) => replica!.status().version === version));
  }
}

for (const protocol of ["raft", "paxos", "zab"] as const) {
  test(`on ${protocol}, no operation and no fault loses a command or gives a wrong answer`, () =>
    simulate({ seeds: SEEDS, timeLimitMs: 1_200_000 }, async (context) => {
      const scenario = new Scenario(context, protocol);
      await scenario.recover();
      let isOver = false;
      const clients = [0, 1].map(async () => {
        // oxlint-disable-next-line no-unmodified-loop-condition -- The operator ends the loop.
        while (!isOver) {
          await scenario.execute(pick(scenario.members));
          await scenario.read(pick(scenario.members));
          await sleep(Math.random() * 400);
        }
      });
      for (let i = 0; i < OPERATIONS; i++) {
        await scenario.settle();
        const [[name, operation], member] = [pick(Object.entries(scenario.operations)), pick(scenario.members)];
        context.log(`the operator begins "${name}" on ${member.name}`);
        await operation(member);
      }
      context.calm();
      isOver = true;
      await Promise.all(clients);
      await scenario.settle();
      await scenario.check();
    }));
}
