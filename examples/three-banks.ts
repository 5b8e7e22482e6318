// Three banks, each a process of its own, move money between them. The bank that coordinates a transfer is killed after
// the other two have locked their accounts. With two-phase commit they have to wait for it. With three-phase commit and
// Paxos Commit they do not.
//
//     npm install quorate
//     node three-banks.ts

import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { connect, createServer } from "node:net";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { commitCodecs, PaxosCommit, ThreePhaseCommit, TwoPhaseCommit } from "quorate/commit";
import { run } from "quorate/process";

const BANKS = ["north", "east", "south"];
const PROTOCOLS = {
  "two-phase commit": (voteMs: number) => new TwoPhaseCommit({ voteMs }),
  "three-phase commit": (voteMs: number) => new ThreePhaseCommit({ voteMs }),
  "Paxos Commit": (voteMs: number) => new PaxosCommit({ voteMs, acceptors: BANKS }),
};

interface Settings {
  protocol: keyof typeof PROTOCOLS;
  name: string;
  members: Record<string, string>;
  folder: string;
  /** How long this bank waits for the votes on a transfer. */
  voteMs: number;
}

/** An account is locked while it has a prepared transfer, which is an amount under a transaction's name. */
interface Account {
  balance: number;
  prepared: Record<string, number>;
}

type Order =
  | { type: "begin" | "account" }
  /** The protocols carry no data, so each bank is told its part separately. A slow bank never gets round to voting. */
  | { type: "book"; tx: string; amount: number; isSlow: boolean }
  | { type: "commit"; tx: string };

/** A bank's process. A file stands in for its database. */
async function runBank({ protocol, name, members, folder, voteMs }: Settings) {
  const file = path.join(folder, `${name}.json`);
  const account: Account = fs.existsSync(file)
    ? JSON.parse(fs.readFileSync(file, "utf8"))
    : { balance: 100, prepared: {} };
  const save = () => {
    fs.writeFileSync(`${file}.new`, JSON.stringify(account), { flush: true });
    fs.renameSync(`${file}.new`, file);
  };
  const booked = new Map<string, { amount: number; isSlow: boolean }>();
  const voted = new Set<string>();

  const member = await run({
    name,
    members,
    dataDir: path.join(folder, name),
    process: PROTOCOLS[protocol](voteMs),
    codecs: commitCodecs,
    async onOutput(output) {
      const { tx } = output;
      if (output.type === "settle") {
        // The same `settle` can arrive twice. The first removes the transfer from `prepared`, so the second adds
        // nothing.
        if (output.outcome === "committed") account.balance += account.prepared[tx] ?? 0;
        delete account.prepared[tx];
        booked.delete(tx);
        save();
        await member.request({ type: "applied", tx });
        return;
      }
      // A vote of yes is a promise that holds even after a crash, so the transfer must be on disk first.
      const part = booked.get(tx);
      if (part !== undefined) account.prepared[tx] = part.amount;
      save();
      if (part?.isSlow) return;
      await member.request({ type: "vote", tx, vote: tx in account.prepared ? "yes" : "no" });
      voted.add(tx);
    },
  });
  // After a crash, ask for the outcome of each transfer that is still prepared.
  for (const tx of Object.keys(account.prepared)) await member.request({ type: "recover", tx });

  const obey = async (order: Order) => {
    if (order.type === "begin") return member.request({ type: "begin" });
    if (order.type === "commit") void member.request({ ...order, participants: BANKS }, { timeoutMs: Infinity });
    if (order.type === "book") booked.set(order.tx, order);
    return { balance: account.balance, isLocked: Object.keys(account.prepared).length > 0, voted: [...voted] };
  };
  process.on("message", (order: Order) => void obey(order).then((answer) => process.send?.(answer)));
  process.on("disconnect", () => process.exit());
  process.send?.("ready");
}

async function startBank(settings: Settings) {
  const child = fork(import.meta.filename, [JSON.stringify(settings)]);
  await once(child, "message");
  const ask = async (order: Order): Promise<{ tx: string; balance: number; isLocked: boolean; voted: string[] }> => {
    child.send(order);
    return (await once(child, "message"))[0];
  };
  const kill = async () => child.kill("SIGKILL") && (await once(child, "exit"));
  return { ask, kill };
}

type Bank = Awaited<ReturnType<typeof startBank>>;

const accountsOf = (banks: Bank[]) => Promise.all(banks.map(({ ask }) => ask({ type: "account" })));
const balancesOf = async (banks: Bank[]) => (await accountsOf(banks)).map(({ balance }) => balance).join(", ");

/** Waits until no account is locked, but for at most `ms`. Resolves to the number of those that still are. */
async function lockedAfter(ms: number, banks: Bank[]) {
  for (const endMs = Date.now() + ms; ; await sleep(20)) {
    const { length } = (await accountsOf(banks)).filter(({ isLocked }) => isLocked);
    if (length === 0 || Date.now() > endMs) return length;
  }
}

/**
 * Begins a transfer in which the coordinator pays 15 to each of the other two banks, and waits until those have voted.
 */
async function beginTransfer(coordinator: Bank, others: Bank[], isSlow: boolean) {
  const { tx } = await coordinator.ask({ type: "begin" });
  await coordinator.ask({ type: "book", tx, amount: -30, isSlow });
  for (const bank of others) await bank.ask({ type: "book", tx, amount: 15, isSlow: false });
  await coordinator.ask({ type: "commit", tx });
  const endMs = Date.now() + 10_000;
  while (Date.now() < endMs && !(await accountsOf(others)).every(({ voted }) => voted.includes(tx))) await sleep(20);
}

/** Finds free ports. Each has just closed a connection, which keeps Linux from handing it out again at once. */
async function freeAddresses() {
  const addresses: Record<string, string> = {};
  for (const name of BANKS) {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = Object(server.address());
    await once(connect(port, "127.0.0.1").resume(), "close");
    await once(server.close(), "close");
    addresses[name] = `127.0.0.1:${port}`;
  }
  return addresses;
}

async function demonstrate(protocol: Settings["protocol"]) {
  const [members, folder] = [await freeAddresses(), fs.mkdtempSync(path.join(os.tmpdir(), "three-banks-"))];
  // The other banks can take over only when the time for voting is up, so a short time speeds up the example. The
  // coordinator gets a long one, which keeps it from aborting the transfer by itself before it is killed.
  const start = (name: string, voteMs = 1500) => startBank({ protocol, name, members, folder, voteMs });
  const [north, ...others] = await Promise.all([start("north", 60_000), start("east"), start("south")]);
  let banks = [north, ...others];
  console.log(protocol);

  // A transfer aborts if a vote comes too late, as it can while the banks are still connecting. Then try it again.
  while ((await balancesOf(banks)) === "100, 100, 100") {
    await beginTransfer(north, others, false);
    await lockedAfter(60_000, banks);
  }
  console.log(`  a transfer commits: the balances are ${await balancesOf(banks)}`);

  await beginTransfer(north, others, true);
  await north.kill();
  // Two-phase commit would wait for ever, so give up on it once the others would have finished.
  const locked = await lockedAfter(protocol === "two-phase commit" ? 4000 : 60_000, others);
  console.log(`  the coordinator is killed during the next one: ${locked} accounts stay locked`);

  banks = [await start("north"), ...others];
  const left = await lockedAfter(60_000, banks);
  console.log(`  it restarts: ${left} accounts stay locked, and the balances are ${await balancesOf(banks)}`);
  await Promise.all(banks.map(({ kill }) => kill()));
  fs.rmSync(folder, { recursive: true });
}

// A bank's process gets its settings as the argument. You can pass the name of one protocol, to see only that.
const [given = ""] = process.argv.slice(2);
if (process.send) await runBank(JSON.parse(given));
else
  for (const protocol of ["two-phase commit", "three-phase commit", "Paxos Commit"] as const)
    if (given === "" || given === protocol) await demonstrate(protocol);

// Prints:
// two-phase commit
//   a transfer commits: the balances are 70, 115, 115
//   the coordinator is killed during the next one: 2 accounts stay locked
//   it restarts: 0 accounts stay locked, and the balances are 70, 115, 115
// three-phase commit
//   a transfer commits: the balances are 70, 115, 115
//   the coordinator is killed during the next one: 0 accounts stay locked
//   it restarts: 0 accounts stay locked, and the balances are 70, 115, 115
// Paxos Commit
//   a transfer commits: the balances are 70, 115, 115
//   the coordinator is killed during the next one: 0 accounts stay locked
//   it restarts: 0 accounts stay locked, and the balances are 70, 115, 115
