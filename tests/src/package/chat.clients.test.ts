/** The Socket.IO chat of `examples/chat`, run from the packed package with Socket.IO's own server and client. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { CHROMIUM, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { build } from "esbuild";
import { chromium } from "playwright-core";

import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

/** The part of socket.io-client that this test uses. */
interface Socket {
  on(event: "said", listener: (message: { user: string; text: string }) => void): void;
  on(event: "users", listener: (users: string[]) => void): void;
  on(event: "welcome", listener: (room: { lines: number }) => void): void;
  emit(event: "say", text: string): void;
  close(): void;
}

const installed = new InstalledPackage();
const modules = peerFile("chat", "node_modules");
const { io } = createRequire(`${modules}/`)("socket.io-client") as { io: (url: string, options: object) => Socket };

before(async () => {
  await installed.install();
  for (const name of ["socket.io", "socket.io-client", ".bin/esbuild"])
    fs.symlinkSync(path.join(modules, name), path.join(installed.directory, "node_modules", name));
  for (const file of ["index.html", "package.json", "page.ts", "server.ts"])
    fs.copyFileSync(path.join(ROOT, "examples/chat", file), path.join(installed.directory, file));
  await installed.succeeds("npm run prestart");
});
after(() => installed.remove());

/** An instance of the chat with one user, who records what arrives. */
class Instance {
  readonly host = ownAddress();
  readonly user: string;
  readonly heard: string[] = [];
  users: readonly string[] = [];
  /** How many lines the room had when the user came. */
  linesBefore = 0;
  program!: Program;
  socket!: Socket;

  constructor(user: string) {
    this.user = user;
  }

  async start(t: TestContext, others: readonly Instance[]): Promise<this> {
    const seeds = [this, ...others].map(({ host }) => host).join();
    const env = { HOST: this.host, PORT: "7503", MESH_SEEDS: seeds, MESH_SECRET: "a secret of the mesh" };
    this.program = new Program(process.execPath, ["server.ts"], env, { cwd: installed.directory });
    atEnd(t, () => this.program.killed());
    await this.program.prints(/listening/, COMMAND_MS);
    const auth = { user: this.user, room: "lobby" };
    this.socket = io(`http://${this.host}:7503`, { auth, transports: ["websocket"] });
    atEnd(t, () => this.socket.close());
    this.socket.on("said", ({ user, text }) => this.heard.push(`${user}: ${text}`));
    this.socket.on("welcome", ({ lines }) => (this.linesBefore = lines));
    this.socket.on("users", (users) => (this.users = users));
    await until("the user is in the room", () => this.users.includes(this.user), COMMAND_MS);
    return this;
  }
}

test("a user in a browser talks to a user of another instance", async (t) => {
  const ada = await new Instance("ada").start(t, []);
  const bob = await new Instance("bob").start(t, [ada]);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
  atEnd(t, () => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(COMMAND_MS);
  await page.goto(`http://${ada.host}:7503/?user=cy`);
  await page.locator("#users", { hasText: "bob" }).waitFor();
  await page.locator("#lines", { hasText: "0" }).waitFor();
  await page.getByLabel("Message").fill("Hello");
  await page.getByText("Send").click();
  await until(() => bob.heard.includes("cy: Hello"));
  bob.socket.emit("say", "Welcome");
  await page.getByText("bob: Welcome").waitFor();
});

test("users hear each other once and in order while every instance is killed or stopped, and replaced", async (t) => {
  const running: Instance[] = [];
  for (const user of ["ada", "bob", "cy"]) running.push(await new Instance(user).start(t, running));
  /** For each instance, the lines that were said while it was running. */
  const due = new Map<Instance, string[]>();
  let lines = 0;
  const talk = (): void => {
    for (const speaker of running) {
      for (let i = 0; i < 20; i++) {
        speaker.socket.emit("say", `${++lines}`);
        for (const each of running) due.getOrInsert(each, []).push(`${speaker.user}: ${lines}`);
      }
    }
  };
  const allHaveHeard = async (): Promise<void> => {
    const hasHeard = (each: Instance) => due.get(each)!.every((line) => each.heard.includes(line));
    await until("all have heard everything", () => running.every(hasHeard), COMMAND_MS);
    for (const each of running) {
      const expected = due.get(each)!;
      const heard = each.heard.filter((line) => expected.includes(line));
      assert.deepEqual(bySpeaker(heard), bySpeaker(expected));
    }
  };

  talk();
  await allHaveHeard();
  for (const [user, signal] of [
    ["dee", "SIGKILL"],
    ["eve", "SIGTERM"],
    ["fay", "SIGKILL"],
  ] as const) {
    const { program, socket } = running.shift()!;
    program.child.kill(signal);
    socket.close();
    // These messages are sent before the others have noticed, so some of them go to the instance that has gone.
    talk();
    if (signal === "SIGTERM") await until("it exits cleanly", () => program.child.exitCode === 0, COMMAND_MS);
    running.push(await new Instance(user).start(t, running));
    talk();
    await allHaveHeard();
  }
  const listsTheLiving = ({ users }: Instance) => users.toSorted().join() === "dee,eve,fay";
  await until("the lists have no ghosts", () => running.every(listsTheLiving), COMMAND_MS);
});

test("twenty rolling deployments under load lose no line, and no increment of the count of lines", async (t) => {
  const running: Instance[] = [];
  /** How many lines each user has said. Each user says "1", "2" and so on. */
  const said = new Map<string, number>();
  /** For each instance, a copy of `said` from when its user had arrived. */
  const saidBefore = new Map<Instance, ReadonlyMap<string, number>>();
  const talking = new Set<Instance>();
  const load = setInterval(() => {
    for (const { user, socket } of talking) socket.emit("say", `${said.set(user, said.get(user)! + 1).get(user)}`);
  }, 10);
  atEnd(t, () => clearInterval(load));
  const add = async (): Promise<Instance> => {
    const instance = await new Instance(`user${said.size}`).start(t, running);
    saidBefore.set(instance, new Map(said));
    said.set(instance.user, 0);
    running.push(instance);
    talking.add(instance);
    return instance;
  };
  /**
   * Waits until a user has heard all that was said since it came, and checks that nothing came twice or out of order.
   */
  const hasHeardAll = async (instance: Instance): Promise<void> => {
    const [before, { heard }] = [saidBefore.get(instance)!, instance];
    const due = [...said].filter(([user, last]) => last > (before.get(user) ?? 0));
    await until("it has heard all", () => due.every(([user, last]) => heard.includes(`${user}: ${last}`)), COMMAND_MS);
    for (const [user] of due) {
      const numbers = heard.filter((line) => line.startsWith(`${user}: `)).map((line) => Number(line.split(" ")[1]));
      assert.ok(numbers[0]! <= (before.get(user) ?? 0) + 1, `${instance.user} lacks the first lines of ${user}`);
      assert.deepEqual(
        numbers,
        Array.from(numbers.keys(), (at) => numbers[0]! + at),
      );
    }
  };

  for (let i = 0; i < 3; i++) await add();
  for (let replaced = 0; replaced < 20 * 3; replaced++) {
    await add();
    const old = running.shift()!;
    talking.delete(old);
    await hasHeardAll(old);
    old.program.child.kill("SIGTERM");
    old.socket.close();
    await until("it exits cleanly", () => old.program.child.exitCode === 0, COMMAND_MS);
    assert.doesNotMatch(old.program.stderr, /lost|missed|not reached/);
  }
  talking.clear();
  for (const instance of running) await hasHeardAll(instance);
  const total = [...said.values()].reduce((sum, lines) => sum + lines);
  assert.equal((await new Instance("last").start(t, running)).linesBefore, total);
  t.diagnostic(`${total} lines`);
});

test("the adapter carries buffers, acknowledgements and requests between instances", async () => {
  installed.write(
    "requests.mjs",
    `import { once } from "node:events";
    import { createServer } from "node:http";
    import { Mesh } from "quorate/mesh";
    import { Server } from "socket.io";
    import { io } from "socket.io-client";
    import { createAdapter } from "quorate/socket.io";

    const first = await Mesh.join({ name: "a", cluster: "test", listen: "127.0.0.1:0" });
    const second = await Mesh.join({ name: "b", cluster: "test", listen: "127.0.0.1:0", seeds: [first.address] });
    const http = createServer().listen(0, "127.0.0.1");
    const near = new Server(http, { adapter: createAdapter(first) });
    const far = new Server({ adapter: createAdapter(second) });
    await once(http, "listening");
    const client = io("http://127.0.0.1:" + http.address().port);
    client.on("reverse", (bytes, answer) => answer(bytes.reverse()));
    near.on("ask", (answer) => answer("near"));
    await once(client, "connect");
    while ((await far.sockets.adapter.serverCount()) < 2) await new Promise(setImmediate);
    const sockets = await far.timeout(60_000).fetchSockets();
    const [reversed] = await far.timeout(60_000).emitWithAck("reverse", Buffer.of(1, 2));
    console.log(sockets[0].id === client.id, [...reversed], await far.serverSideEmitWithAck("ask"));
    process.exit();`,
  );
  assert.equal(await installed.succeeds("node requests.mjs"), "true [ 2, 1 ] [ 'near' ]\n");
});

test("the adapter works in a bundle that has no node_modules beside it", async (t) => {
  const contents = `import { Mesh } from "quorate/mesh";
    import { createAdapter } from "quorate/socket.io";
    import { Server } from "socket.io";
    Mesh.join({ name: "a", cluster: "test", listen: "127.0.0.1:0" }).then(async (mesh) => {
      console.log(await new Server({ adapter: createAdapter(mesh) }).fetchSockets());
      process.exit();
    });`;
  const outfile = path.join(temporaryDirectory(t), "server.cjs");
  await build({ stdin: { contents, resolveDir: installed.directory }, outfile, bundle: true, platform: "node" });
  assert.equal(await installed.succeeds(`node ${outfile}`), "[]\n");
});

test("the adapter fits Socket.IO's types", async () => {
  installed.write(
    "typed.mts",
    `import { Mesh } from "quorate/mesh";
    import { createAdapter } from "quorate/socket.io";
    import { Server } from "socket.io";
    const mesh = await Mesh.join({ name: "a" });
    new Server({ adapter: createAdapter(mesh) }).adapter(createAdapter(mesh, { key: "shop" }));`,
  );
  const flags = `--noEmit --strict --target es2022 --module nodenext --skipLibCheck --types node --typeRoots ${ROOT}/node_modules/@types`;
  const compiled = await installed.shell(`node ${ROOT}/node_modules/typescript/bin/tsc ${flags} typed.mts`);
  assert.equal(compiled.status, 0, compiled.stdout);
});

/** Groups lines by their speaker and keeps each speaker's order, which is the only order that the mesh promises. */
function bySpeaker(lines: readonly string[]): readonly string[] {
  return lines.toSorted((a, b) => a.split(":")[0]!.localeCompare(b.split(":")[0]!));
}
