/** A shop and a bank on Hono, written as for production. Nothing here knows of the simulator. */

import { Mutex } from "async-mutex";
import { Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { compress } from "hono/compress";
import { getCookie, setCookie } from "hono/cookie";
import { cors } from "hono/cors";
import { etag } from "hono/etag";
import { HTTPException } from "hono/http-exception";
import { jwt, sign } from "hono/jwt";
import { logger } from "hono/logger";
import { requestId } from "hono/request-id";
import { secureHeaders } from "hono/secure-headers";
import { streamSSE } from "hono/streaming";
import { timeout } from "hono/timeout";
import ky from "ky";
import { nanoid } from "nanoid";
import pRetry from "p-retry";
import pino from "pino";
import { z } from "zod";

const log = pino();
const Charge = z.object({ order: z.string(), cents: z.number().int().positive() });

/** @param bug - `"unlocked"` lets two requests with one key run side by side. */
export function createBank(db, bug) {
  const mutex = new Mutex();
  const exclusive = bug === "unlocked" ? (work) => work() : (work) => mutex.runExclusive(work);
  const app = new Hono().use(logger(), requestId(), bearerAuth({ token: "shop" }), timeout(5000));
  app.post("/charges", async (c) => {
    const charge = Charge.parse(await c.req.json());
    const key = c.req.header("idempotency-key");
    const id = await exclusive(async () => (await db.find(key)) ?? db.insert({ ...charge, key, id: nanoid() }));
    log.info({ id, request: c.get("requestId") }, "charged");
    return c.json({ id }, 201);
  });
  return app;
}

/** @param bug - `"new key"` gives each retry its own idempotency key. */
export function createShop(bug) {
  const bank = ky.create({ baseUrl: "https://bank:8443", headers: { authorization: "Bearer shop" }, timeout: 2000 });
  const app = new Hono().use(logger(), cors(), secureHeaders(), compress({ threshold: 0 }));
  app.onError((error, c) => (error instanceof HTTPException ? error.getResponse() : c.text(error.message, 502)));
  app.post("/login", async (c) => {
    const { user } = await c.req.parseBody();
    setCookie(c, "user", user);
    setCookie(c, "theme", "dark");
    return c.json({ token: await sign({ sub: user }, "secret", "HS256") });
  });
  app.use("/orders/*", jwt({ secret: "secret", alg: "HS256" }));
  app.put("/orders/:id", async (c) => {
    const order = c.req.param("id");
    const charge = () => {
      const headers = { "idempotency-key": bug === "new key" ? nanoid() : order };
      return bank.post("charges", { json: { order, cents: 500 }, headers }).json();
    };
    return c.json(await pRetry(charge, { retries: 3, randomize: true }));
  });
  app.get("/me", etag(), (c) => c.text(getCookie(c, "user")));
  app.get("/profile", (c) => c.redirect("/me"));
  app.get("/progress", (c) =>
    streamSSE(c, async (stream) => {
      for (let step = 0; !stream.aborted; step++) {
        await stream.writeSSE({ data: String(step) });
        await stream.sleep(5);
      }
    }),
  );
  return app;
}
