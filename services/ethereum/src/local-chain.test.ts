import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { isMarkedFounder, unmarkFounder } from "@quorate/host";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { localChain } from "./local-chain.ts";

test("a local chain is declared new at its first start, and again only if all of its nodes' directories are gone", (t) => {
  const directory = temporaryDirectory(t);
  const names = ["n1", "n2"];
  const marksWithout = (...lost: readonly string[]): readonly boolean[] => {
    for (const name of lost) fs.rmSync(path.join(directory, name), { recursive: true, force: true });
    localChain(directory, new Map(names.map((name) => [name, { host: "127.0.0.1", port: 1 }])));
    return names.map((name) => isMarkedFounder(path.join(directory, name), "all"));
  };
  assert.deepEqual(marksWithout(), [true, true]);
  for (const name of names) unmarkFounder(path.join(directory, name));
  assert.deepEqual(marksWithout("n2"), [false, false]);
  assert.deepEqual(marksWithout("n1", "n2"), [true, true]);
});

test("a chain that was restored into one node's directory gets its keys, and is not declared new", (t) => {
  const directory = temporaryDirectory(t);
  const names = ["n1", "n2"];
  fs.mkdirSync(path.join(directory, "n2", "ethereum"), { recursive: true });
  const settings = localChain(directory, new Map(names.map((name) => [name, { host: "127.0.0.1", port: 1 }])));
  for (const name of names) {
    assert.ok(!isMarkedFounder(path.join(directory, name)));
    assert.ok(fs.existsSync(settings.get(name)!["validatorKeyFile"]!));
  }
});
