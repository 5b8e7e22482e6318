/** A member that takes part in consensus is running, however long its HTTP port takes to answer. */

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { ownAddress } from "@quorate/testkit/addresses";
import { NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";

import { members } from "./member-commands.ts";

/** Forwards a port of the host `from` to the same port of `to`. Each connection first waits for `ready`. */
async function forward(t: TestContext, from: string, to: string, port: number, ready: () => unknown): Promise<void> {
  const relay = async (client: net.Socket): Promise<void> => {
    t.after(() => client.destroy());
    client.on("error", () => {});
    await ready();
    const server = net.connect(port, to).on("error", () => client.destroy());
    client.on("close", () => server.destroy());
    client.pipe(server).pipe(client);
  };
  const listener = net.createServer((client) => void relay(client)).listen(port, from);
  t.after(() => listener.close());
  await once(listener, "listening");
}

test("no command calls a follower down because its HTTP port is slow or silent", (t) =>
  withCluster({ services: "etcd", flags: ["--election-ms", "2000"] }, async (cluster) => {
    const front = ownAddress();
    const delays = new Map<NodeName, () => Promise<unknown>>();
    for (const name of NAMES) {
      await forward(t, front, cluster.host, cluster.base(name), () => delays.get(name)?.());
      await forward(t, front, cluster.host, cluster.base(name) + 1, () => {});
    }
    await cluster.killAll();
    const list = NAMES.map((name) => `${name}=${front}:${cluster.base(name) + 1}`).join(",");
    for (const name of NAMES) cluster.launch(name, { "--cluster": list });
    await cluster.serving(...NAMES);
    const leader = await cluster.leader();
    const [slow, leaving] = cluster.others(leader);
    const run = async (command: string) => (await quorate(command, "--endpoints", cluster.http(leader))).stdout;

    // This is longer than the first timeout of any command.
    delays.set(slow!, () => pause(2000));
    assert.match(await run("status"), new RegExp(`^${slow} .*follower +\\d`, "m"));

    delays.set(slow!, () => new Promise(() => {}));
    assert.match(await run("status"), new RegExp(`^${slow} .*follower, no status`, "m"));
    assert.match(await run("doctor"), /it runs, and follows the leader/);
    const removal = await members(cluster.http(leader), "remove", leaving!);
    assert.equal(removal.status, 0, removal.stderr);
  }));
