/** Clients of an Apache ZooKeeper ensemble keep their sessions while its servers are replaced by Quorate's. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { create, EPHEMERAL, type Operation, read, sync } from "../../../services/zookeeper/dist/client/requests.js";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";

const ELECTION = fileURLToPath(new URL("../../java/CuratorElection.java", import.meta.url));
const QUICK_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
const NO_NODE = -101;
const SETTINGS = [
  "maxSessionTimeout=120000",
  // The leader must keep leading while the test has paused its last follower.
  "syncLimit=60",
  // With frequent snapshots, some sessions come from a snapshot and others from the log.
  "snapCount=6",
  "preAllocSize=64",
  "audit.enable=true",
];

async function ask(client: RawClient, { op, record }: Operation): Promise<number> {
  return (await client.request(op, record)).code;
}

/** Whether a transaction log of this ZooKeeper server contains `text`. */
function hasLogged(ensemble: Ensemble, id: number, text: string): boolean {
  const folder = path.join(ensemble.dataDir(id), "version-2");
  const logs = readdirSync(folder).filter((name) => name.startsWith("log."));
  return logs.some((name) => readFileSync(path.join(folder, name)).includes(text));
}

test("a Curator client keeps its leadership through a conversion from Apache ZooKeeper", async (t) => {
  const ensemble = new Ensemble({ apache: "3.9", hasAdmin: true });
  t.after(() => ensemble.stop());
  const { host, ids } = ensemble;
  const connect = (id: number, timeoutMs = 120_000): Promise<RawClient> =>
    until(`server ${id} accepts a client`, () => RawClient.connect(t, ensemble.port(id), { host, timeoutMs }));
  for (const id of ids) ensemble.configure(id, ids, SETTINGS);
  await ensemble.launchAll([...QUICK_START, "-Dzookeeper.admin.enableServer=false"]);
  const curator = new Program("java", [...QUICK_START, "-cp", "/usr/share/java/*", ELECTION, ensemble.servers]);
  t.after(() => curator.kill());
  const prints = (line: RegExp) =>
    until(
      `Curator prints ${line.source}`,
      () => line.exec(curator.stdout) ?? assert.fail(curator.stdout + curator.stderr),
    );
  const [, session] = await prints(/^session (\d+)$/m);

  // Stop the servers as if under load, so that each has a different last transaction.
  const leader = await ensemble.leader();
  const [behind, follower] = ids.filter((id) => id !== leader);
  const writer = await connect(leader);
  await ensemble.kill(behind!);
  assert.equal(await ask(writer, create("/registered", { flags: EPHEMERAL })), 0);
  ensemble.signal(follower!, "SIGSTOP");
  const proposal = create("/uncommitted");
  writer.begin(proposal.op, proposal.record);
  await until("the leader logs the proposal", () => hasLogged(ensemble, leader, "/uncommitted"));
  await ensemble.killAll();
  const printedBefore = curator.stdout.length;

  ensemble.apache = undefined;
  await ensemble.launchAll();
  for (const name of ["first", "second"]) {
    await until(`${name} reconnects`, () => curator.stdout.includes(`${name} RECONNECTED`, printedBefore));
  }
  curator.write("owner\n");
  await prints(new RegExp(`^owner ${session} true$`, "m"));
  assert.deepEqual(curator.stdout.match(/^.*(lead|LOST).*$/gm), ["first leads"]);
  for (const id of ids) {
    const reader = await connect(id);
    await ask(reader, sync("/"));
    assert.equal(await ask(reader, read("exists", "/registered")), 0);
    assert.equal(await ask(reader, read("exists", "/uncommitted")), NO_NODE);
  }
  const dump = await fetch(`http://${host}:${ensemble.adminPort(await ensemble.leader())}/commands/dump`);
  assert.match(await dump.text(), new RegExp(`[[,]${session}[\\],].*"${session}":\\["/election/`));

  // The second candidate still watches the first one's node, which goes with the imported session.
  curator.write("leave\n");
  await prints(/^second leads$/m);
  const deletion = /"operation":"ephemeralZNodeDeletion\w+","znode":"\/election\//;
  await until("the audit log has the deletion", () => deletion.test(ensemble.log(follower!)));
});
