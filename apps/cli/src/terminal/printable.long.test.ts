import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "@quorate/client";

import { startNode } from "../locks/locks.fixture.ts";
import { main } from "../main.ts";
import { painter } from "./terminal.ts";

const HOSTILE = "a\u001B[2J\u009B\nb";

test("a terminal gets other clients' names and values escaped, and a pipe gets the data unchanged", async (t) => {
  const { etcd } = (await startNode(t)).urls;
  const output = async (interactive: boolean, ...args: readonly string[]): Promise<string> => {
    let all = "";
    const write = (text: string | Uint8Array): void => void (all += Buffer.from(text).toString());
    await main([...args, "--endpoints", etcd], { write, warn: assert.fail, paint: painter(false), interactive });
    return all;
  };
  await using q = connect(etcd);
  await q.put(HOSTILE, HOSTILE);
  const [oneLine, twoLines] = [String.raw`a\u001b[2J\u009b\nb`, "a\\u001b[2J\\u009b\nb\n"];
  assert.equal(await output(true, "kv", "get", "a", "--prefix"), `${oneLine}\t${oneLine}\n`);
  assert.equal(await output(true, "kv", "get", "a", "--prefix", "--keys-only"), `${oneLine}\n`);
  assert.equal(await output(true, "kv", "get", HOSTILE), twoLines);
  assert.equal(await output(false, "kv", "get", "a", "--prefix"), `${HOSTILE}\t${HOSTILE}\n`);
  const whileLeading = async (): Promise<void> => {
    const [, row = "", ...rest] = (await output(false, "lock", "ls")).split("\n");
    assert.ok(row.startsWith(`${oneLine}  exclusive`) && row.includes(`"${oneLine}"`), row);
    assert.deepEqual(rest, [""]);
    assert.equal(await output(true, "elect", HOSTILE), twoLines);
    assert.equal(await output(false, "elect", HOSTILE), `${HOSTILE}\n`);
  };
  await q.lead(HOSTILE, whileLeading, { value: HOSTILE });
});
