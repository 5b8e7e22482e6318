import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { messageOf } from "@quorate/kernel";

import { checkParticipant } from "./check.ts";

const VARIABLE = "QUORATE_TEST_BILLING_PASSWORD";
const PASSWORD = "correct-horse-battery";

test("a password from a variable or a file reaches the service, and a file that is not UTF-8 is refused", async (t) => {
  const service = http.createServer(({ headers }, response) => {
    const isKnown = headers.authorization === `Bearer ${PASSWORD}`;
    response
      .writeHead(isKnown ? 200 : 401)
      .end(isKnown ? '{"identity":"billing","txs":[]}' : '{"error":"wrong password"}');
  });
  await once(service.listen(0, "127.0.0.1"), "listening");
  t.after(async () => {
    delete process.env[VARIABLE];
    service.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const check = (secret = `env:${VARIABLE}`) =>
    checkParticipant({ name: "billing", type: "http", url, secret }).then(({ identity }) => identity, messageOf);

  assert.match(await check(), /the variable \w+ with its password is not set/);
  process.env[VARIABLE] = "another";
  assert.match(await check(), /wrong password/);
  process.env[VARIABLE] = PASSWORD;
  assert.equal(await check(), "billing");

  using directory = fs.mkdtempDisposableSync(path.join(os.tmpdir(), "quorate-password-"));
  const file = path.join(directory.path, "password");
  fs.writeFileSync(file, `\uFEFF${PASSWORD}\r\n`);
  assert.equal(await check(`file:${file}`), "billing");
  fs.writeFileSync(file, Buffer.from(`\uFEFF${PASSWORD}`, "utf16le"));
  assert.match(await check(`file:${file}`), /^billing: the file with its password cannot be read: .* is not UTF-8/);
});
