import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, run, Running } from "../harness.fixture.ts";

const ANY = "http://127.0.0.1:0";

/**
 * Restores member a of a two-member cluster. Member b is faked by a peer port that passes its connections to
 * `onConnection`.
 */
async function survivor(t: TestContext, onConnection: (socket: net.Socket) => void) {
  const peer = net.createServer(onConnection).listen(0, "127.0.0.1");
  t.after(() => peer.close());
  await once(peer, "listening");
  const b = `127.0.0.1:${(peer.address() as net.AddressInfo).port}`;
  const directory = temporaryDirectory(t);
  const [file, member] = [path.join(directory, "backup"), path.join(directory, "member")];
  const place = ["--data-dir", temporaryDirectory(t), "--port-base=0", "--services=etcd"];
  const node = new Running(t, ["serve", "--name=a", ...place]);
  const http = addressIn(await node.line((line) => line.includes(" serves ")), "http");
  await until(async () => (await ask("backup", file, "--endpoints", http)).status === 0);
  await ask("restore", file, "--name=a", "--data-dir", member, `--cluster=a=127.0.0.1:0,b=${b}`, "--force");
  const urls = [`--listen-client-urls=${ANY}`, `--listen-peer-urls=${ANY}`];
  const cluster = `--initial-cluster=a=${ANY},b=http://${b}`;
  const force = ["etcd", "--name=a", "--data-dir", directory, ...urls, cluster, "--force-new-cluster"];
  return { member, force };
}

test("--force-new-cluster is refused while another member runs, even if it reports no status", async (t) => {
  let isStopped = false;
  // Act like a proxy, which closes connections when the member behind it is stopped.
  const { member, force } = await survivor(t, (socket) => (isStopped ? socket.destroy() : socket.resume()));
  const before = fs.readdirSync(member);
  const { status, stderr } = await run(force);
  assert.equal(status, 75);
  assert.match(stderr, /is refused, since a cluster with a leader may run on b=/);
  assert.deepEqual(fs.readdirSync(member), before);

  isStopped = true;
  const forced = new Running(t, force);
  await forced.logs(" serves ");
  await until(async () => forced.stderr.includes("has made a the only member"));
});

test("an interrupted --force-new-cluster is not completed while another member runs", async (t) => {
  const { member, force } = await survivor(t, (socket) => socket.resume());
  // Simulate an interrupted recovery: the new data is complete, but none of it has been moved into place yet.
  fs.renameSync(member, `${member}.new`);
  fs.mkdirSync(member);
  fs.renameSync(`${member}.new`, path.join(member, "recovered"));
  fs.mkdirSync(path.join(member, "before-recovery-0"));
  const { status, stderr } = await run(force);
  assert.equal(status, 75);
  assert.match(stderr, /may run on b=\S+: stop the other members first, or wipe this one/);
  assert.ok(!fs.existsSync(path.join(member, "FORMAT")));
});
