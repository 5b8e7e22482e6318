/**
 * A bank, which `orm-bank.clients.test.ts` kills. Drizzle keeps the accounts in two PostgreSQL
 * databases, and Knex those in MariaDB. It moves money from the input line `work` to the line `rest`.
 * It prints the outcome of each transfer, and each branch that its recovery has ended.
 */

import { randomInt, randomUUID } from "node:crypto";
import { createInterface } from "node:readline";

import { eq, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import knex from "knex";
import { fromDrizzle, fromKnex, OutcomeUnknown, Transactions } from "quorate/transactions";

const WORKERS = 4;
const { participants, accountCount } = JSON.parse(process.argv[2]);
const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
const transactions = new Transactions({
  retry: true,
  participants: Object.fromEntries(
    Object.entries(participants).map(([name, url]) => [name, name === "loans" ? withKnex(url) : withDrizzle(url)]),
  ),
  logger: {
    debug() {},
    info: ({ type, outcome }) => type === "settled" && print({ recovered: outcome }),
    warn() {},
    error: console.error,
  },
});

const accounts = pgTable("accounts", { id: integer(), balance: integer() });
const entries = pgTable("entries", { transfer: text(), amount: integer() });

function withKnex(url) {
  // The bank also runs with this database in the middle. It needs neither shared locks nor its binary log.
  return {
    url,
    accept: ["early-unlock", "xa-in-binary-log"],
    orm: fromKnex(knex({ client: "mysql2", connection: url, log: { warn() {} } })),
  };
}

function withDrizzle(url) {
  const db = drizzle(url);
  db.$client.on("error", () => {});
  return { url, orm: fromDrizzle(db) };
}

async function book(tx, transfer, { name, id, amount }) {
  if (name === "loans") {
    await tx.loans("accounts").where({ id }).increment("balance", amount);
    return tx.loans("entries").insert({ transfer, amount });
  }
  const balance = sql`${accounts.balance} + ${amount}`;
  await tx[name].update(accounts).set({ balance }).where(eq(accounts.id, id));
  return tx[name].insert(entries).values({ transfer, amount });
}

/** Moves money between any two accounts, so transfers also deadlock. */
async function move() {
  const [transfer, amount] = [randomUUID(), randomInt(1, 10)];
  const sides = [-amount, amount].map((each) => {
    return { name: Object.keys(participants)[randomInt(3)], id: randomInt(accountCount), amount: each };
  });
  const work = async (tx) => {
    for (const side of sides) await book(tx, transfer, side);
  };
  try {
    // `commit` is the internal part of `run` that knows the name, which the test passes to `quorate tx show`.
    const { tx } = await transactions.commit(work, { timeoutMs: 3000, using: sides.map(({ name }) => name) });
    print({ transfer, outcome: "committed", tx });
  } catch (error) {
    if (error instanceof OutcomeUnknown) print({ transfer, outcome: "unknown", tx: error.tx });
    else print({ transfer, outcome: "aborted", reason: error.message });
  }
}

let isWorking = false;
let workers = 0;
async function keepMoving() {
  workers++;
  // oxlint-disable-next-line no-unmodified-loop-condition -- The input changes it.
  while (isWorking) await move();
  workers--;
}

print({ isReady: true });
for await (const line of createInterface(process.stdin)) {
  isWorking = line === "work";
  for (let idle = WORKERS - workers; idle > 0; idle--) void keepMoving();
}
isWorking = false;
await transactions.close();
// The pools of the ORMs are still open.
process.stdout.write("", () => process.exit(0));
