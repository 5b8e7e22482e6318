/** The replicated SQLite database, built in an empty folder from the code in its guide, with the packed package. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { judge, Recorder } from "@quorate/lab/judge";
import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { codeOf, filesOf } from "./documented-code.ts";
import { InstalledPackage, ROOT } from "./installed-package.ts";

const GUIDE = "docs/guides/state-machine.md";
const OPERATIONS = "docs/guides/state-machine-operations.md";
const NAMES = ["a", "b", "c"];
const KEYS = ["k", "l", "m"];
/**
 * A statement that the test adds. Appending is not idempotent, so a command that was applied twice shows in every later
 * read.
 */
const APPEND = "INSERT INTO seats VALUES (?, ?) ON CONFLICT DO UPDATE SET guest = guest || excluded.guest RETURNING *";
const HOST = ownAddress();

const operationsGuide = fs.readFileSync(path.join(ROOT, OPERATIONS), "utf8");
const installed = new InstalledPackage();
const programs = new Map<string, Program>();
before(async () => {
  await installed.install();
  const sqlite = "node_modules/better-sqlite3";
  fs.symlinkSync(peerFile("sqlite", sqlite), path.join(installed.directory, sqlite));
});
after(() => installed.remove());

function launch(name: string, variables: Record<string, string> = {}): Program {
  const args = ["server.ts", name, String(portOf(name))];
  const env = { HOST, ...variables };
  const program = new Program(process.execPath, args, env, { cwd: installed.directory });
  programs.set(name, program);
  return program;
}

async function start(name: string): Promise<void> {
  await launch(name).prints(/is listening/);
}

/** Starts a member with the variables of the guide's command for a restore. */
async function restore(name: string, variables: Record<string, string> = {}): Promise<void> {
  const [, cluster, file] = /^CLUSTER=(\S+) RESTORE_FROM=(\S+) node server\.ts/m.exec(operationsGuide)!;
  await launch(name, { CLUSTER: cluster!, RESTORE_FROM: file!, ...variables }).prints(/is listening/);
}

/** Runs the line of the guide's shell commands that contains these words. */
function follow(words: string) {
  const line = operationsGuide.split("\n").find((each) => each.includes("curl") && each.includes(words))!;
  return installed.succeeds(line.replace("127.0.0.1", HOST).replace("curl", "curl --noproxy '*'"));
}

async function reset(): Promise<void> {
  await Promise.all(Array.from(programs.values(), (program) => program.killed()));
  for (const name of programs.keys()) fs.rmSync(inFolder(name), { recursive: true, force: true });
}

function inFolder(name: string): string {
  return path.join(installed.directory, name);
}

function portOf(name: string): number {
  return 8001 + "abcde".indexOf(name);
}

async function send(name: string, route: string, args: unknown = []) {
  const request = { method: "POST", body: JSON.stringify(args) };
  const response = await fetch(`http://${HOST}:${portOf(name)}/${route}`, request);
  return { status: response.status, body: JSON.parse(await response.text()) };
}

/** Clients that append to lists and read them, each on one member. */
class Clients {
  readonly recorder = new Recorder();
  /** The number of successful calls on each member. */
  private readonly done = new Map(NAMES.map((name) => [name, 0]));
  private readonly running = NAMES.flatMap((name) => [this.run(name, 0), this.run(name, 1)]);
  private clock = 0;
  private isStopped = false;

  async progressOn(names: readonly string[]): Promise<void> {
    const earlier = new Map(this.done);
    await until(`${names.join()} serve`, () => names.every((name) => this.done.get(name)! >= earlier.get(name)! + 20));
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.running);
  }

  private async run(name: string, number: number): Promise<void> {
    const { recorder } = this;
    for (let i = 0; ; i++) {
      await new Promise((resolve) => setTimeout(resolve, 15));
      if (this.isStopped) return;
      const [key, value, isRead] = [KEYS[i % KEYS.length]!, `${name}${number}.${i} `, (i + number) % 2 === 0];
      const token = recorder.invoke(
        name + number,
        isRead ? { type: "get", key } : { type: "append", key, value },
        ++this.clock,
      );
      const sent = isRead ? send(name, "seats") : send(name, "append", [key, value]);
      const { status, body } = await sent.catch((error) => {
        return { status: 503, body: { outcome: error.cause?.code === "ECONNREFUSED" ? "never" : "unknown" } };
      });
      assert.notEqual(status, 400, body.error);
      if (status === 200) {
        recorder.complete(
          token,
          ++this.clock,
          isRead ? { value: body.find(({ seat }: { seat: string }) => seat === key)?.guest ?? null } : {},
        );
        this.done.set(name, this.done.get(name)! + 1);
      } else if (body.outcome === "never") recorder.fail(token, ++this.clock);
      else recorder.info(token);
    }
  }
}

test("the guide's database is linearizable while members are killed and lose their disks", async (t) => {
  for (const file of ["machine.ts", "server.ts"]) {
    const code = filesOf(GUIDE).get(file)!;
    installed.write(file, code.replace('{ name: "book"', `{ name: "append", sql: "${APPEND}" }, $&`));
  }
  atEnd(t, () => Promise.all(Array.from(programs.values(), (program) => program.killed())));
  await Promise.all(NAMES.map(start));
  await until(async () => (await send("a", "cancel", ["1A"])).status === 200);
  assert.deepEqual(await send("a", "book", ["1A", "Ada"]), { status: 200, body: [{ seat: "1A", guest: "Ada" }] });
  assert.deepEqual(await send("b", "steal"), { status: 400, body: { error: "there is no such statement" } });
  for (const args of [["1A", "Bob"], ["1B"], [null, "Bob"], ["1B", {}], ["1B", true], null]) {
    assert.equal((await send("b", "book", args)).status, 400);
  }
  // Grow the log until a checkpoint is taken, so that the member that loses its disk will need a snapshot.
  for (let i = 0; i < 18; i++) await send("a", "cancel", ["x".repeat(4 << 20)]);
  const filesIn = (name: string) => fs.readdirSync(path.join(installed.directory, name), { recursive: true });
  await until(() => NAMES.every((name) => filesIn(name).some((file) => String(file).endsWith(".ckpt"))));

  const clients = new Clients();
  atEnd(t, () => clients.stop());
  await clients.progressOn(NAMES);
  const leader = () => Array.from(programs.get("a")!.stdout.matchAll(/the leader is ([abc])\n/g)).at(-1)?.[1] ?? "a";
  for (const fault of ["leader", "all", "disk"]) {
    const victims = fault === "all" ? NAMES : [leader()];
    await Promise.all(victims.map((name) => programs.get(name)!.killed()));
    if (fault === "disk") fs.rmSync(path.join(installed.directory, victims[0]!), { recursive: true });
    await clients.progressOn(NAMES.filter((name) => !victims.includes(name)));
    await Promise.all(victims.map(start));
    await clients.progressOn(NAMES);
  }
  await clients.stop();
  assert.equal(judge(clients.recorder.history()).verdict, "linearizable");
});

test("the guide's database goes through a release, a backup, the loss of two disks and a recovery", async (t) => {
  const seats = async (name: string) => (await send(name, "seats")).body;
  const book = (name: string, seat: string) => send(name, "book", [seat, "Ada"]);
  const cancel = async () => (await send("a", "cancel", ["none"])).status;
  atEnd(t, reset);
  await reset();
  const server = filesOf(GUIDE).get("server.ts")!;
  installed.write("machine.ts", filesOf(GUIDE).get("machine.ts")!);
  installed.write("server.ts", server);
  await Promise.all(NAMES.map(start));
  await until(async () => (await cancel()) === 200);
  await book("a", "1A");

  installed.write("machine-2.ts", filesOf(OPERATIONS).get("machine-2.ts")!);
  installed.write("server.ts", server.replace("./machine.ts", "./machine-2.ts"));
  for (const name of NAMES) {
    assert.equal(await cancel(), 200);
    assert.equal(await programs.get(name)!.terminate(), 0);
    await start(name);
    await seats(name);
  }
  await until(async () => (await send("a", "status")).body.version === 2);
  assert.equal(await cancel(), 400);
  await follow("/snapshot");
  await follow("/backup");
  fs.renameSync(inFolder("seats.backup"), inFolder("earlier.backup"));

  await programs.get("c")!.killed();
  await book("b", "2B");
  await programs.get("b")!.killed();
  for (const name of ["b", "c"]) fs.rmSync(inFolder(name), { recursive: true });
  await follow("/rescue");
  for (const expected of [["1A", "2B"], ["1A"]]) {
    await reset();
    await Promise.all(NAMES.map((name) => restore(name)));
    assert.equal(await cancel(), 400);
    await book("c", "3C");
    for (const name of NAMES)
      assert.deepEqual(
        await seats(name),
        [...expected, "3C"].map((seat) => ({ seat, guest: "Ada" })),
      );
    fs.copyFileSync(inFolder("earlier.backup"), inFolder("seats.backup"));
  }
});

test("existing data is recovered while a client retries and a founder is killed, and the lost members stop", async (t) => {
  atEnd(t, reset);
  await reset();
  for (const file of ["machine.ts", "server.ts"]) installed.write(file, filesOf(GUIDE).get(file)!);
  installed.write("import.ts", filesOf(OPERATIONS).get("import.ts")!);
  // The photo makes the backup large, so that a founder needs many writes to store it.
  installed.write(
    "existing.ts",
    `import Database from "better-sqlite3";
    new Database("existing.sqlite").exec(\`
      CREATE TABLE seats (seat TEXT PRIMARY KEY, guest TEXT NOT NULL) STRICT;
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) INSERT INTO seats SELECT i, 'Eve' FROM n;
      CREATE TABLE photos AS SELECT randomblob(40000000)\`).close();`,
  );
  await installed.succeeds("node existing.ts");
  fs.mkdirSync(inFolder("a"));
  fs.copyFileSync(inFolder("existing.sqlite"), inFolder("a/db.sqlite"));
  const onCopy = launch("a");
  await until(() => onCopy.stderr.includes("founds no cluster"));
  await reset();

  /**
   * Repeats a request while the member is down or the cluster is unavailable, and resolves to the first other answer.
   */
  const retry = (name: string, route: string, args?: unknown) =>
    until(async () => {
      const answer = await send(name, route, args).catch(() => undefined);
      return answer?.status !== 503 && answer;
    });
  await installed.succeeds("node import.ts");
  await Promise.all(NAMES.map((name) => restore(name, { CLUSTER: "seats" })));
  for (const name of NAMES) assert.equal((await retry(name, "seats")).body.length, 1000);
  assert.equal((await send("a", "book", ["1A", "Ada"])).status, 200);
  for (const name of ["b", "c"]) await programs.get(name)!.killed();
  await follow("/rescue");
  await programs.get("a")!.killed();
  fs.renameSync(inFolder("a"), inFolder("a.old"));

  const settings = { MEMBERS: JSON.stringify({ a: `${HOST}:7101`, d: `${HOST}:7104`, e: `${HOST}:7105` }) };
  await Promise.all(["a", "d"].map((name) => restore(name, settings)));
  const early = Promise.all([retry("a", "book", ["1A", "Bob"]), retry("a", "seats")]);
  const logBytes = (wal = inFolder("d/log/wal")): number =>
    fs
      .readdirSync(wal)
      .reduce((sum, file) => sum + (fs.statSync(path.join(wal, file), { throwIfNoEntry: false })?.size ?? 0), 0);
  const emptyBytes = logBytes();
  const killed = until("d stores the backup", () => logBytes() > emptyBytes).then(() => programs.get("d")!.killed());
  await Promise.all([restore("e", settings), killed]);
  t.diagnostic(`d was killed with ${logBytes()} bytes in its log`);
  await restore("d", settings);
  const [booking, read] = await early;
  assert.match(booking.body.error, /UNIQUE/);
  assert.equal(read.body.length, 1001);

  for (const old of [launch("b"), launch("c")]) {
    assert.equal(await old.ended(), 1);
    assert.match(old.stderr, /has replaced the old one/);
  }
  for (const name of ["a", "d", "e"]) assert.deepEqual(await retry(name, "seats"), read);
});

test("a snapshot has all rows, and is restored, while other connections are reading both databases", async () => {
  installed.write("machine.ts", filesOf(GUIDE).get("machine.ts")!);
  installed.write(
    "readers.ts",
    `import Database from "better-sqlite3";
    import { SqliteMachine } from "./machine.ts";
    const [source, target] = ["source", "target"].map((name) => new SqliteMachine(name + ".sqlite"));
    const readers = [source, target].map(({ file }) => new Database(file).exec("BEGIN; SELECT * FROM seats"));
    target.apply({ name: "book", args: ["9Z", "Bob"] }, 1);
    for (const position of [1, 2]) {
      source.apply({ name: "book", args: [position + "A", "Ada"] }, position);
      await target.restore(await source.snapshot());
    }
    console.log(target.position(), target.seats().map(({ seat }) => seat).join());
    readers[1].exec("COMMIT; BEGIN IMMEDIATE");
    await target.restore(await source.snapshot()).catch((error) => console.log(error.message));
    for (const reader of readers) reader.close();`,
  );
  assert.equal(await installed.succeeds("node readers.ts"), "2 1A,2A\nanother program has locked target.sqlite\n");
});

test("rows that are loaded after the machine has created its tables count as position 1", async () => {
  installed.write("machine.ts", filesOf(GUIDE).get("machine.ts")!);
  installed.write(
    "loaded.ts",
    `import { SqliteMachine } from "./machine.ts";
    const machine = new SqliteMachine("loaded.sqlite");
    const empty = machine.position();
    machine.db.exec("INSERT INTO seats VALUES ('1A', 'Ada')");
    console.log(empty, machine.position());`,
  );
  assert.equal(await installed.succeeds("node loaded.ts"), "0 1\n");
});

test("the digest still shows a difference after a later command has written the same row everywhere", async () => {
  installed.write("machine.ts", filesOf(GUIDE).get("machine.ts")!);
  installed.write(
    "digests.ts",
    `import { SqliteMachine } from "./machine.ts";
    const [first, same, other] = ["Ada", "Ada", "Bob"].map((guest) => {
      const machine = new SqliteMachine(":memory:");
      machine.apply({ name: "book", args: ["1A", guest] }, 1);
      machine.apply({ name: "book", args: ["2A", "Eve"] }, 2);
      return machine.digest();
    });
    console.log([first === same, first === other].join());`,
  );
  assert.equal(await installed.succeeds("node digests.ts"), "true,false\n");
});

test("a new release's statement waits for the cluster's version, and works after an older snapshot", async () => {
  const first = filesOf(GUIDE).get("machine.ts")!;
  const second = first
    .replace("STRICT;", "$& CREATE TABLE IF NOT EXISTS meals (meal);")
    .replace(/^\];/m, '[{ name: "feed", sql: "INSERT INTO meals VALUES (?) RETURNING *" }]];');
  installed.write("machine.ts", first);
  installed.write(
    "release.ts",
    `import { SqliteMachine as First } from "./machine.ts";
    ${second}
    const machine = new SqliteMachine("second.sqlite");
    await machine.restore(await new First("first.sqlite").snapshot());
    const feed = (version) => machine.apply({ name: "feed", args: ["soup"] }, 1, version);
    try { feed(1); } catch (error) { console.log(error instanceof Refusal, feed(machine.version)[0].meal); }`,
  );
  assert.equal(await installed.succeeds("node release.ts"), "true soup\n");
});

test("the guide's typed machine runs", async () => {
  installed.write(
    "account.ts",
    codeOf(GUIDE).find((code) => code.includes("class Account"))!,
  );
  await installed.succeeds("node account.ts");
});
