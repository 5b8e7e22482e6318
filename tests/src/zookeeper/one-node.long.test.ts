/** Checks that a `zoo.cfg` and `quorate serve` start the same kind of node, with the same operations and settings. */

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { Cluster } from "@quorate/testkit/cluster";
import { COMMAND } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { create, operation, type Operation, read, remove } from "../../../services/zookeeper/dist/client/requests.js";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";

const SERVERS = [1, 2, 3];
const CONTAINER = 4;
const RECONFIG = 16;
const NO_NODE = -101;

async function quorate(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(process.execPath, [COMMAND, ...args], "", 60_000);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

function prepare(t: TestContext): Ensemble {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  return ensemble;
}

/** Sends one request to a server, and resolves to the reply's error code. */
async function ask(t: TestContext, host: string, port: number, { op, record }: Operation): Promise<number> {
  const client = await until("a session", () => RawClient.connect(t, port, { host }));
  return (await client.request(op, record)).code;
}

test("an ensemble from zoo.cfg has a status and metrics, and continues from its backup", async (t) => {
  const ensemble = prepare(t);
  const { host, directory } = ensemble;
  await ensemble.start();
  const endpoints = `--endpoints=${host}:3881`;
  assert.equal(await ask(t, host, ensemble.port(1), create("/kept")), 0);
  assert.match(await until("a healthy status", () => quorate("status", endpoints)), /zookeeper/);
  assert.match(await (await fetch(`http://${host}:3882/metrics`)).text(), /^znode_count /m);
  assert.equal((await fetch(`http://${host}:3882/commands`)).status, 404, "the AdminServer is disabled");
  await assert.rejects(quorate("members", "remove", "3", endpoints), /edit its server\.N lines/);
  const backup = path.join(directory, "backup");
  await quorate("backup", backup, endpoints);

  await Promise.all(SERVERS.map((id) => ensemble.kill(id)));
  const cluster = SERVERS.map((id) => `${id}=${host}:${2880 + id}`).join();
  for (const id of SERVERS) {
    const dataDir = path.join(directory, `${id}`, "quorate");
    rmSync(dataDir, { recursive: true });
    await quorate("restore", backup, `--name=${id}`, `--cluster=${cluster}`, `--data-dir=${dataDir}`);
    ensemble.launch(id);
  }
  await ensemble.serves();
  assert.equal(await ask(t, host, ensemble.port(3), read("exists", "/kept")), 0);
});

test("a server without a terminal continues after SIGHUP, and SIGUSR1 opens no debugger", async (t) => {
  const ensemble = new Ensemble({ size: 1 });
  t.after(() => ensemble.stop());
  await ensemble.start();
  for (const signal of ["SIGUSR1", "SIGHUP"] as const) ensemble.signal(1, signal);
  for (const node of ["/a", "/b"]) assert.equal(await ask(t, ensemble.host, ensemble.port(1), create(node)), 0);
  assert.doesNotMatch(ensemble.log(1), /debugger|inspector/i);
});

test("quorate members changes an ensemble with reconfigEnabled and a login between servers", async (t) => {
  const ensemble = prepare(t);
  const { host, directory } = ensemble;
  const jaas = path.join(directory, "jaas");
  writeFileSync(jaas, 'QuorumServer { user_zk="p"; }; QuorumLearner { username="zk" password="p"; };');
  await ensemble.start(
    "quorum.auth.enableSasl=true",
    `java.security.auth.login.config=${jaas}`,
    "reconfigEnabled=true",
  );
  const endpoints = `--data-dir=${path.join(directory, "1", "quorate")}`;
  assert.equal(await ask(t, host, ensemble.port(1), create("/kept")), 0);
  await ensemble.kill(3);
  rmSync(path.join(directory, "3", "quorate"), { recursive: true });
  await until("the removal", () => quorate("members", "remove", "3", endpoints));
  assert.doesNotMatch(await ensemble.word(1, "conf"), /server\.3/);
  await assert.rejects(quorate("members", "add", "n3", `--address=${host}:2883`, endpoints), /use a name like 1/);

  await quorate("members", "add", "3", `--address=${host}:2883`, endpoints);
  assert.ok((await ensemble.word(1, "conf")).includes(`server.3=${ensemble.member(3)}:participant`));
  ensemble.launch(3);
  await ensemble.serves();
  assert.equal(await ask(t, host, ensemble.port(3), read("exists", "/kept")), 0);
});

test("quorate serve has ZooKeeper's settings, and reconfig", async (t) => {
  const settings = ["words=conf,cons", "max-session-ms=7000", "container-ms=0", "reconfig", "skip-acl"];
  const cluster = new Cluster({ services: "zookeeper", flags: settings.map((each) => `--zookeeper-${each}`) });
  t.after(() => cluster.stop());
  for (const name of cluster.names) cluster.launch(name);
  const [host, port] = [cluster.host, cluster.base("n1") + 3];
  const word = (name: string): Promise<string> => {
    const socket = net.connect(port, host);
    socket.write(name);
    return text(socket);
  };
  for (const each of [create("/c", { flags: CONTAINER }), create("/c/a"), remove("/c/a")]) {
    assert.equal(await ask(t, host, port, each), 0);
  }
  assert.match(await word("cons"), /to=7000/);
  assert.match(await word("conf"), /^serverId=1$/m);
  await until("the container is deleted", async () => (await ask(t, host, port, read("exists", "/c"))) === NO_NODE);

  const leaving = operation(RECONFIG, (out) => {
    for (const list of ["", "3", ""]) out.text(list);
    out.long(-1);
  });
  await until("the reconfig", async () => (await ask(t, host, port, leaving)) === 0);
  const { members } = (await (await fetch(`http://${cluster.http("n1")}/status`)).json()) as {
    members: { name: string }[];
  };
  assert.deepEqual(
    members.map(({ name }) => name),
    ["n1", "n2"],
  );
});
