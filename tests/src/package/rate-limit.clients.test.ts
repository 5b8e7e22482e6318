/** Runs `examples/rate-limit` from the packed package, with the real express-rate-limit, on several processes. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { InstalledPackage, ROOT } from "./installed-package.ts";

const HOST = ownAddress();
const LIMIT = 9;

const installed = new InstalledPackage();
before(async () => {
  await installed.install();
  for (const name of ["node_modules/express", "node_modules/express-rate-limit"]) {
    fs.symlinkSync(peerFile("rate-limit", name), path.join(installed.directory, name));
  }
  for (const file of ["server.ts", "mesh-store.ts"]) {
    installed.write(file, fs.readFileSync(path.join(ROOT, "examples/rate-limit", file), "utf8"));
  }
});
after(() => installed.remove());

/** The instances of the example, by number. A replacement has a new number, and so new ports. */
class Instances {
  readonly running = new Map<number, Program>();
  private readonly windowMs: number;

  constructor(t: TestContext, windowMs: number) {
    this.windowMs = windowMs;
    atEnd(t, () => Promise.all([...this.running.keys()].map((number) => this.kill(number))));
  }

  async start(number: number): Promise<void> {
    const variables = {
      HOST,
      PORT: `${3000 + number}`,
      MESH_PORT: `${7500 + number}`,
      SEEDS: [...this.running.keys(), number].map((each) => `${HOST}:${7500 + each}`).join(),
      LIMIT: `${LIMIT}`,
      WINDOW_MS: `${this.windowMs}`,
    };
    const program = new Program(process.execPath, ["server.ts"], variables, { cwd: installed.directory });
    this.running.set(number, program);
    await program.prints(/listening/);
  }

  async kill(number: number): Promise<void> {
    await this.running.get(number)!.killed();
    this.running.delete(number);
  }

  /** Waits until all instances have exactly these counters. */
  async agreeOn(hits: Record<string, number>): Promise<void> {
    const expected = Object.fromEntries(Object.entries(hits).map(([user, count]) => [`rate-limit/${user}`, count]));
    for (const number of this.running.keys()) {
      await until(`instance ${number} has ${JSON.stringify(hits)}`, async () =>
        isDeepStrictEqual(await (await fetch(urlOf(number, "usage"))).json(), expected),
      );
    }
  }
}

function urlOf(number: number, route: string): string {
  return `http://${HOST}:${3000 + number}/${route}`;
}

/** Sends a request as `user`, and returns the status and the number of requests that the user has left. */
async function hello(number: number, user: string): Promise<[status: number, remaining: number]> {
  const response = await fetch(urlOf(number, "hello"), { headers: { "x-user": user } });
  await response.text();
  return [response.status, Number(response.headers.get("x-ratelimit-remaining"))];
}

test("one limit holds while every instance is killed and replaced", async (t) => {
  const instances = new Instances(t, 3_600_000);
  for (const number of [0, 1, 2]) await instances.start(number);
  for (const oldest of [0, 1, 2]) {
    const answers = await Promise.all([...instances.running.keys()].map((number) => hello(number, "ada")));
    assert.deepEqual(
      answers.map(([status]) => status),
      [200, 200, 200],
    );
    await instances.agreeOn({ ada: 3 * (oldest + 1) });
    await instances.kill(oldest);
    await instances.start(oldest + 3);
  }
  assert.deepEqual(await hello(5, "ada"), [429, 0]);
  assert.deepEqual(await hello(4, "bob"), [200, LIMIT - 1]);
  await instances.agreeOn({ ada: LIMIT + 1, bob: 1 });

  await fetch(urlOf(3, "usage/ada"), { method: "DELETE" });
  await instances.agreeOn({ bob: 1 });
  assert.deepEqual(await hello(5, "ada"), [200, LIMIT - 1]);
  assert.equal(await instances.running.get(5)!.terminate(), 0);
  instances.running.delete(5);
  await instances.agreeOn({ ada: 1, bob: 1 });
  for (const { stderr } of instances.running.values()) assert.doesNotMatch(stderr, /ValidationError/);
});

test("a client's counter disappears from all instances when its window ends", async (t) => {
  const instances = new Instances(t, 500);
  for (const number of [0, 1]) await instances.start(number);
  await until("the client is refused", async () => (await hello(0, "ada"))[0] === 429);
  await instances.agreeOn({});
  assert.equal((await hello(1, "ada"))[0], 200);
});
