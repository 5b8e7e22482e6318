import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { HttpPort, router } from "@quorate/http";

import {
  type EnsembleInfo,
  ensembleRoutes,
  findMembership,
  forgetMembership,
  hasMembership,
  storeMembership,
} from "./membership.ts";
import { readZooConfig, type ZooConfig } from "./zoo-config.ts";

const HOST = "127.0.0.1";
const FOUNDERS = ["1", "2"];

/** The election port of a server that gives this answer. */
async function answering(
  t: TestContext,
  info: EnsembleInfo | undefined,
  source?: EnsembleInfo,
): Promise<number> {
  const routes = ensembleRoutes(() => info, source);
  const port = new HttpPort({ handler: router({ routes: () => routes }) });
  t.after(() => port.close());
  return (await port.listen({ host: HOST, port: 0 })).port;
}

/** Server 3 of an ensemble with these election ports. */
function configure(t: TestContext, electionPorts: readonly number[]): ZooConfig {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-membership-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(path.join(dataDir, "myid"), "3");
  const servers = [...electionPorts, 1].map(
    (port, i) => `server.${i + 1}=${HOST}:${i + 10}:${port}`,
  );
  const file = path.join(dataDir, "zoo.cfg");
  writeFileSync(file, [`dataDir=${dataDir}`, ...servers].join("\n"));
  return readZooConfig(file);
}

const members = { 1: `${HOST}:10`, 2: `${HOST}:11` };
/** As of a server that was down while server 3 was removed. */
const outdated: EnsembleInfo = { founders: FOUNDERS, removed: [], members };
const current: EnsembleInfo = { founders: FOUNDERS, removed: ["3"], members };

test("a server that joins takes its name from the member with the latest configuration", async (t) => {
  const config = configure(t, [await answering(t, outdated), await answering(t, current)]);
  assert.deepEqual(await findMembership(config), {
    name: "3.2",
    founders: FOUNDERS,
    members: { ...members, "3.2": `${HOST}:12` },
    source: current,
  });
});

test("a server that joins connects to the host that has answered, not to 0.0.0.0", async (t) => {
  const info = { ...current, members: { ...members, 1: "0.0.0.0:10" } };
  const found = await findMembership(configure(t, [await answering(t, info), 1]));
  assert.deepEqual([found.members["1"], found.source], [`${HOST}:10`, current]);
});

test("a removal makes a configuration the later one, although the number of names is the same", async (t) => {
  const before = { ...outdated, members: { ...members, 3: `${HOST}:12` } };
  const config = configure(t, [await answering(t, before), await answering(t, current)]);
  assert.equal((await findMembership(config)).name, "3.2");
});

test("a server founds no ensemble if it, or a server that waits to be added, has found one", async (t) => {
  const waiting = configure(t, [await answering(t, undefined, current), 1]);
  assert.deepEqual((await findMembership(waiting)).founders, FOUNDERS);
  const alone = await findMembership(configure(t, [1, 1]), { servers: [], info: current });
  assert.deepEqual(alone.founders, FOUNDERS);
});

test("a server requests the configuration at each start until it has had a leader", async (t) => {
  const config = configure(t, [await answering(t, undefined), await answering(t, undefined)]);
  const founding = await findMembership(config);
  assert.deepEqual([founding.founders, founding.isAssumed], [["1", "2", "3"], true]);
  assert.equal(hasMembership(config), false);
  const { servers } = configure(t, [await answering(t, current), await answering(t, undefined)]);
  const joining = await findMembership({ ...config, servers });
  assert.deepEqual([joining.founders, joining.name], [FOUNDERS, "3.2"]);
  storeMembership(config, founding);
  const { isAssumed: _, ...final } = founding;
  assert.deepEqual(await findMembership({ ...config, servers }), final);
  forgetMembership(config);
  assert.equal(hasMembership(config), false);
});

test("a damaged membership file is reported with the remedy", async (t) => {
  const config = configure(t, [1, 1]);
  writeFileSync(path.join(config.dataDir, "quorate-member.json"), "{");
  await assert.rejects(findMembership(config), {
    name: "ZooConfigError",
    message: /quorate-member\.json is damaged .*: delete it and start again while the other/,
  });
});

test("a server refuses the data of another number, such as that of a single server", async (t) => {
  const config = configure(t, [1, 1]);
  storeMembership(config, { name: "1", founders: ["1"], members });
  await assert.rejects(findMembership(config), /has the data of server 1, not of server 3/);
});
