import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, test } from "node:test";

import {
  createOperatorToken,
  defaultTokenFile,
  isOperatorToken,
  OPERATOR_HEADER,
  operatorHeaders,
  readOperatorToken,
} from "./operator-token.ts";

let home = "";
let file = "";
beforeEach(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-home-"));
  Object.assign(process.env, { HOME: home, USERPROFILE: home, QUORATE_OPERATOR_TOKEN_FILE: "" });
  file = defaultTokenFile();
  createOperatorToken(file);
});
afterEach(() => fs.rmSync(home, { recursive: true }));

test("a token is created once, for its owner only", () => {
  const token = readOperatorToken(file);
  createOperatorToken(file);
  assert.ok(isOperatorToken(token, file));
  assert.ok(!isOperatorToken(token.slice(1), file));
  if (process.platform !== "win32") assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  assert.deepEqual(fs.readdirSync(path.dirname(file)), ["operator-token"]);
});

test("a token that was replaced, is empty, or is readable for all is not accepted", () => {
  const token = readOperatorToken(file);
  fs.writeFileSync(file, "\n");
  assert.ok(!isOperatorToken(token, file));
  assert.ok(!isOperatorToken("", file));
  // Windows has no permission bits.
  if (process.platform === "win32") return;
  fs.writeFileSync(file, token);
  fs.chmodSync(file, 0o644);
  assert.ok(!isOperatorToken(token, file));
  assert.throws(() => operatorHeaders("127.0.0.1:7000", file), /all users of this machine have access/);
});

test("a token is sent to another machine only if its file was given explicitly", () => {
  const headers = { [OPERATOR_HEADER]: readOperatorToken(file) };
  assert.deepEqual(operatorHeaders("127.0.0.1:7000"), headers);
  assert.deepEqual(operatorHeaders("127.0.0.1.example:7000"), {});
  assert.deepEqual(operatorHeaders("node.example:7000", file), headers);
});
