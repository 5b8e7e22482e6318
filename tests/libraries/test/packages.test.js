/** Each of these packages runs on simulated hosts under all faults, without a false alarm. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createId } from "@paralleldrive/cuid2";
import { Mutex } from "async-mutex";
import axios from "axios";
import bcrypt from "bcrypt";
import { ExponentialBackoff, handleAll, retry } from "cockatiel";
import dayjs from "dayjs";
import createDebug from "debug";
import { Hono } from "hono";
import jwt from "jsonwebtoken";
import ky from "ky";
import lodash from "lodash";
import { LRUCache } from "lru-cache";
import { LRUCache as LRUCache10 } from "lru-cache-10";
import { http, HttpResponse } from "msw";
import { setupServer } from "msw/node";
import { nanoid } from "nanoid";
import { ofetch } from "ofetch";
import pLimit from "p-limit";
import PQueue from "p-queue";
import pRetry from "p-retry";
import pino from "pino";
import { simulate } from "quorate/testing";
import { interval, lastValueFrom, take } from "rxjs";
import { uid } from "uid";
import { ulid } from "ulid";
import * as uuid from "uuid";
import * as uuid11 from "uuid-11";
import * as uuid9 from "uuid-9";
import winston from "winston";
import { z } from "zod";

const ECHO = "http://echo/";
const echo = new Hono().post("/", async (c) => c.json(await c.req.json()));
const post = async (json) => (await fetch(ECHO, { method: "POST", body: JSON.stringify(json) })).json();

/** Runs `use` on two hosts, each of which then sends the result over the network. */
function run(use, check = () => {}) {
  return simulate({ seeds: 12, timeLimitMs: 3_600_000 }, async ({ host, hosts }) => {
    host("echo", (self) => self.serve(echo.fetch));
    const results = await hosts(2, async () => {
      const value = await use();
      await sleep(100 * Math.random());
      return (await pRetry(() => post({ value }), { retries: 20 })).value;
    });
    check(results);
  });
}

const IDS = {
  nanoid: () => nanoid(),
  ulid: () => ulid(),
  uid: () => uid(32),
  cuid2: () => createId(),
  "uuid 9": () => uuid9.v4() + uuid9.v1(),
  "uuid 11": () => uuid11.v4() + uuid11.v7(),
  uuid: () => uuid.v4() + uuid.v7(),
};
for (const [name, id] of Object.entries(IDS)) {
  // A library's pool holds up to 128 ids, so these runs refill it at different moments.
  const count = name === "cuid2" ? 3 : 150;
  test(`${name} issues no id twice`, () =>
    run(
      () => Array.from({ length: count }, id),
      (ids) => assert.equal(new Set(ids.flat()).size, 2 * count),
    ));
}

const debug = Object.assign(createDebug("shop"), { enabled: true });
const loggers = [pino(), pino(pino.destination({ sync: false })), pino(pino.destination({ sync: true }))];
const winstonLogger = winston.createLogger({ transports: [new winston.transports.Console()] });
for (const [name, log] of Object.entries({
  pino: (text) => loggers[0].info(text),
  "pino without waiting": (text) => loggers[1].info(text),
  "pino with synchronous writes": (text) => loggers[2].info(text),
  "pino, created on a host,": (text) => pino().child({ order: 1 }).info(text),
  winston: (text) => winstonLogger.info(text),
  debug,
})) {
  test(`${name} writes to the timeline`, async () => {
    await run(() => void log("hello"));
    const failing = simulate({ seeds: 1 }, async ({ hosts }) => {
      await hosts(1, () => ["first", "second"].forEach((text) => log(text)));
      assert.fail("the real bug");
    });
    await assert.rejects(failing, /the real bug[^]*host1 .*first[^]*host1 .*second[^]*Repeat it/);
  });
}

const Order = z.object({ cents: z.number() });
const retried = (call) => () => pRetry(() => call().catch((cause) => Promise.reject(new Error("retry", { cause }))));
for (const [name, use] of Object.entries({
  axios: retried(async () => (await axios.post(ECHO, { n: 1 }, { adapter: "fetch", timeout: 2000 })).data.n),
  ky: retried(async () => (await ky.post(ECHO, { json: { n: 1 } }).json()).n),
  ofetch: retried(async () => (await ofetch(ECHO, { method: "POST", body: { n: 1 }, timeout: 2000 })).n),
  cockatiel: () => retry(handleAll, { backoff: new ExponentialBackoff() }).execute(() => post(1)),
  "p-queue": () => new PQueue({ interval: 100, intervalCap: 1 }).addAll([() => 0, () => 1]).then((all) => all[1]),
  "p-limit": () => pLimit(1)(() => sleep(10, 1)),
  "async-mutex": () => new Mutex().runExclusive(() => sleep(10, 1)),
  "lru-cache": () => new LRUCache({ max: 5, ttl: 600_000, fetchMethod: () => sleep(10, 1) }).fetch("key"),
  "lru-cache 10": async () => {
    const cache = new LRUCache10({ max: 5, ttl: 1000 }).set("key", 0);
    await sleep(1500);
    return cache.get("key") ?? 1;
  },
  bcrypt: async () => Number(await bcrypt.compare("password", await bcrypt.hash("password", 4))),
  rxjs: () => lastValueFrom(interval(50).pipe(take(2))),
  lodash: () => new Promise((resolve) => lodash.debounce(resolve, 50)(1)),
  dayjs: () => dayjs().add(1, "day").diff(dayjs(), "day"),
  jsonwebtoken: () => jwt.verify(jwt.sign({ n: 1 }, "secret", { expiresIn: 60 }), "secret").n,
  zod: () => Order.parse({ cents: 1 }).cents,
})) {
  test(`${name} works`, () => run(use, (results) => assert.deepEqual(results, [1, 1])));
}

test("msw answers what it mocks, and passes the rest to the simulated hosts", async (t) => {
  const server = setupServer(http.get("https://rates.example/eur", () => HttpResponse.json(1)));
  server.listen({ onUnhandledFrame: "bypass" });
  t.after(() => server.close());
  await run(
    async () => [
      await (await fetch("https://rates.example/eur")).json(),
      (await axios("https://rates.example/eur")).data,
    ],
    (results) => assert.deepEqual(results.flat(), [1, 1, 1, 1]),
  );
});

test("a request that msw passes on to a real address fails the run", async (t) => {
  const server = setupServer();
  server.listen({ onUnhandledFrame: "bypass" });
  t.after(() => server.close());
  for (const url of [
    "http://rates.example/",
    "https://rates.example/",
    "http://127.0.0.1:81/",
    "https://127.0.0.1:81/",
  ]) {
    await assert.rejects(
      simulate({ seeds: 1 }, () => fetch(url).catch(() => {})),
      /escaped the simulation through a socket/,
    );
  }
});
