import assert from "node:assert/strict";
import { test } from "node:test";

import { ask } from "./harness.fixture.ts";

/** Command lines that newcomers type, and the advice that each must get. */
const MISTAKES: Readonly<Record<string, string>> = {
  "kv set a b": "did you mean put?",
  "kv rm a": "did you mean del?",
  "kv ls": "--prefix --keys-only",
  "file put /a b": "did you mean set?",
  "put a b": "did you mean kv put?",
  "get a": "did you mean kv get?",
  start: "did you mean up?",
  stop: "press Ctrl-C",
  health: "did you mean status?",
  version: "did you mean --version?",
  "-v": "did you mean --version?",
  "snapshot save x": "did you mean backup?",
  "members ls": "did you mean list?",
  "members rm n1": "did you mean remove?",
  "lock release job": "did you mean break?",
  "lock job -- true": "the commands are run, ls, info, break, check, proxy)",
  "lock run job ls -l": "put -- before the program",
  "lock run job --wait 5s true": "from 1 to 604800; see",
  "kv put a hello world": "put quotes around",
  "kv put a=b": "usage: quorate kv put [options] <key> <value>",
  "status 127.0.0.1:7500": "did you mean --endpoints 127.0.0.1:7500?",
  "--endpoints 127.0.0.1:7500 status": "put --endpoints after",
  "kv --endpoints 127.0.0.1:7502 get a": "put --endpoints after",
  "up 5": "did you mean --nodes 5?",
  "up --port 8000": "did you mean --port-base?",
  "up -d": "in the foreground",
  "up --services etcd zookeeper": "with commas",
};

test("a likely mistake is answered with the right command", async () => {
  for (const [line, advice] of Object.entries(MISTAKES)) {
    const { status, stderr } = await ask(...line.split(" "));
    assert.equal(status, 2, line);
    assert.match(stderr, /^quorate: .+\n$/);
    assert.ok(stderr.includes(advice), `${line}: ${stderr}`);
  }
});

test("help describes the subcommand that it is asked for", async () => {
  assert.match((await ask("help", "kv", "put")).stdout, /^Usage: quorate kv put /);
});
