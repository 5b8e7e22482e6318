import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { test } from "node:test";

import { startManager } from "../services.fixture.ts";

const VARIABLE = "QUORATE_TEST_BILLING_PASSWORD";
const PASSWORD = "correct-horse-battery";

test("a password from a variable reaches the service, and is not in the data directory", async (t) => {
  const service = http.createServer(({ headers }, response) => {
    const isKnown = headers.authorization === `Bearer ${PASSWORD}`;
    response
      .writeHead(isKnown ? 200 : 401)
      .end(isKnown ? '{"identity":"billing","txs":[]}' : '{"error":"wrong password"}');
  });
  await once(service.listen(0, "127.0.0.1"), "listening");
  const manager = await startManager();
  t.after(async () => {
    delete process.env[VARIABLE];
    await manager.stop();
    service.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const register = async (): Promise<string> => {
    const registration = { name: "billing", type: "http", url, secret: `env:${VARIABLE}` } as const;
    return JSON.stringify(await manager.server.register(registration));
  };

  assert.match(await register(), /the variable \w+ with its password is not set/);
  process.env[VARIABLE] = "another";
  assert.match(await register(), /wrong password/);
  process.env[VARIABLE] = PASSWORD;
  assert.equal(await register(), '{"warnings":[]}');

  const log = path.join(path.dirname(manager.passwordFile("billing")), "wal");
  const files = fs.readdirSync(log).map((name) => fs.readFileSync(path.join(log, name)));
  const isStored = (text: string): boolean => files.some((file) => file.includes(text));
  assert.deepEqual([isStored(VARIABLE), isStored(PASSWORD)], [true, false]);
});
