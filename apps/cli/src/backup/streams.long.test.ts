/** Tests `quorate backup -` and `quorate restore -` with real pipes. */

import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { buffer, text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { COMMAND } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, Running } from "../harness.fixture.ts";
import { main } from "../main.ts";
import { painter } from "../terminal/terminal.ts";

/** A value that is larger than a pipe's buffer, so that a backup with it takes several writes. */
const VALUE = "0123456789".repeat(50_000);

async function serve(t: TestContext, dataDir: string): Promise<(port: string) => string[]> {
  const place = ["--data-dir", dataDir, "--port-base", "0", "--services", "etcd"];
  const node = new Running(t, ["serve", "--name", "n1", ...place]);
  const line = await node.line((each) => each.startsWith("n1 serves"));
  await until(async () => (await fetch(`http://${addressIn(line, "http")}/health`)).ok);
  return (port) => ["--endpoints", addressIn(line, port)];
}

function start(cwd: string, args: readonly string[]): ChildProcessWithoutNullStreams {
  const child = spawn(process.execPath, [COMMAND, ...args], { cwd });
  // A restore that refuses its input stops reading it.
  child.stdin.on("error", () => {});
  return child;
}

async function outcome(child: ChildProcessWithoutNullStreams) {
  const [stderr] = await Promise.all([text(child.stderr), once(child, "exit")]);
  return { status: child.exitCode, stderr };
}

async function piped(cwd: string, args: readonly string[], input?: Buffer) {
  const child = start(cwd, args);
  child.stdin.end(input);
  const [stdout, ended] = await Promise.all([buffer(child.stdout), outcome(child)]);
  return { stdout, ...ended };
}

test("backups pass through pipes", async (t) => {
  const at = await serve(t, path.join(temporaryDirectory(t), "old"));
  assert.equal((await ask("kv", "put", "large", VALUE, ...at("etcd"))).status, 0);
  const cwd = temporaryDirectory(t);
  const saved = await piped(cwd, ["backup", "-", ...at("http")]);
  const good = saved.stdout;

  await t.test("a backup to standard output creates no file, and reports on standard error", () => {
    assert.equal(saved.status, 0, saved.stderr);
    assert.match(saved.stderr, /^standard output: saved by n1\n {2}etcd /m);
    assert.deepEqual(fs.readdirSync(cwd), []);
  });

  await t.test("a damaged or truncated stream is refused, and leaves nothing behind", async () => {
    const changed = Buffer.from(good);
    changed[good.length >> 1]! ^= 1;
    const bad = {
      "is damaged": changed,
      "is incomplete": good.subarray(0, -1),
      "is empty": Buffer.alloc(0),
      "is not a backup": good.subarray(1),
    };
    for (const [reason, input] of Object.entries(bad)) {
      const { status, stderr } = await piped(cwd, ["restore", "-", "--data-dir", "new"], input);
      assert.equal(status, 1);
      assert.match(stderr, new RegExp(`^quorate: standard input ${reason}`, "m"));
      assert.deepEqual(fs.readdirSync(cwd), []);
    }
  });

  await t.test("a backup fails if the node dies midway", async (inner) => {
    const dying = http.createServer((_request, response) => {
      response.write(good.subarray(0, good.length >> 1), () => response.destroy());
    });
    await once(dying.listen(0, "127.0.0.1"), "listening");
    inner.after(() => dying.close());
    const endpoint = `127.0.0.1:${(dying.address() as AddressInfo).port}`;
    const { status, stderr } = await piped(cwd, ["backup", "-", "--endpoints", endpoint]);
    assert.equal(status, 75);
    assert.match(stderr, /discard the output, since the backup is incomplete/);
  });

  await t.test("a stream restores from standard input, and also from a file", async (inner) => {
    const restored = await piped(cwd, ["restore", "-", "--data-dir", "a", "--force"], good);
    assert.equal(restored.status, 0, restored.stderr);
    fs.writeFileSync(path.join(cwd, "file"), good);
    assert.equal((await piped(cwd, ["restore", "file", "--data-dir", "b", "--force"])).status, 0);
    assert.deepEqual(fs.readdirSync(path.join(cwd, "a")), fs.readdirSync(path.join(cwd, "b")));
    const there = await serve(inner, path.join(cwd, "a"));
    assert.equal((await ask("kv", "get", "large", ...there("etcd"))).stdout, `${VALUE}\n`);
  });

  await t.test("a backup fails if its reader closes the pipe", async () => {
    const child = start(cwd, ["backup", "-", ...at("http")]);
    child.stdout.destroy();
    const { status, stderr } = await outcome(child);
    assert.equal(status, 75);
    assert.match(stderr, /the backup is incomplete, because standard output failed/);
  });
});

test("a backup is neither written to a terminal nor read from one", async (t) => {
  const warnings: string[] = [];
  const terminal = {
    write: () => assert.fail("nothing is printed"),
    warn: (line: string) => warnings.push(line),
    paint: painter(false),
    interactive: true,
  };
  assert.equal(await main(["backup", "-"], terminal), 2);
  const { isTTY } = process.stdin;
  process.stdin.isTTY = true;
  t.after(() => (process.stdin.isTTY = isTTY));
  const dataDir = path.join(temporaryDirectory(t), "new");
  assert.equal(await main(["restore", "-", "--data-dir", dataDir], terminal), 2);
  assert.match(warnings.join("\n"), /standard output is a terminal.*\n.*input is a terminal/);
});
