/**
 * An Express shop that tops up wallets, and a bank on Fastify. Neither knows of the simulator. `flaw` chooses a planted
 * bug.
 */

import axios from "axios";
import express from "express";
import Fastify from "fastify";
import pRetry from "p-retry";

export function createBank(charges) {
  return Fastify().post("/charges", async ({ headers, body }) => {
    charges.set(headers["idempotency-key"], body);
    return { paid: true };
  });
}

/** @param credit - Adds a top-up to the wallet, unless it has been added before. */
export function createShop(credit, flaw, baseURL = "http://bank") {
  const bank = axios.create({ baseURL, timeout: 2000, proxy: false });
  const app = express().use(express.json());
  app.post("/topups", async ({ body: { id, cents } }, response) => {
    const headers = { "idempotency-key": flaw === "double charge" ? crypto.randomUUID() : id };
    await pRetry(() => bank.post("/charges", { id, cents }, { headers }), { retries: 2 });
    await credit(id, cents);
    response.json({ id });
  });
  return app.use((error, _request, response, _next) => response.status(503).json({ error: error.message }));
}
