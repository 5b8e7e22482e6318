/** Members of a ZooKeeper ensemble that leave and come back by `reconfig`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

const Op = { getData: 4, reconfig: 16, auth: 100 } as const;
/** The setting that defines the user `super` with the password `test`. */
const SUPER = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
const SETTINGS = ["reconfigEnabled=true", SUPER];
const Code = { badArguments: -8, newConfigNoQuorum: -13, badVersion: -103 } as const;
const FOUNDERS = [1, 2, 3];

/** Sends a `reconfig` request, and resolves to the reply's error code and configuration. */
async function reconfigure(
  client: RawClient,
  change: { readonly joining?: string; readonly leaving?: string; readonly version?: number },
): Promise<readonly [code: number, config: string]> {
  const { code, body } = await client.request(Op.reconfig, (out) => {
    out.text(change.joining ?? "");
    out.text(change.leaving ?? "");
    out.text("");
    out.long(change.version ?? -1);
  });
  return [code, code === 0 ? (body.binary() ?? "") : ""];
}

/** Connects to a server. It retries, because a server that has just lost its leader closes the connection. */
function connect(t: TestContext, ensemble: Ensemble, id: number, lastZxid = 0): Promise<RawClient> {
  const { host } = ensemble;
  return until(`server ${id} accepts a client`, () => {
    return RawClient.connect(t, ensemble.port(id), { host, lastZxid });
  });
}

async function connectAdministrator(t: TestContext, ensemble: Ensemble, id = 1): Promise<RawClient> {
  const client = await connect(t, ensemble, id);
  await client.request(Op.auth, (out) => {
    out.int(0);
    out.text("digest");
    out.binary("super:test");
  });
  return client;
}

/** Waits until `/zookeeper/config` at a server lists these servers. */
async function lists(ensemble: Ensemble, id: number, members: readonly number[]): Promise<void> {
  await until(`server ${id} lists ${members.join()}`, async () => {
    const lines = (await ensemble.word(id, "conf")).matchAll(/^server\.(\d+)=/gm);
    return Array.from(lines, ([, member]) => member).join() === members.join();
  });
}

/** Waits until a server has the node at `path`. */
async function holds(t: TestContext, ensemble: Ensemble, id: number, path: string): Promise<void> {
  await until(`server ${id} has ${path}`, async () => {
    const reader = await connect(t, ensemble, id, 1);
    const { code } = await reader.request(Op.getData, (out) => {
      out.text(path);
      out.boolean(false);
    });
    reader.end();
    return code === 0;
  });
}

/** Waits until a server runs without being a member. */
async function waitsToJoin(ensemble: Ensemble, id: number): Promise<void> {
  await until(`server ${id} waits to join`, async () => {
    // Check the voters too, because a member without a leader gives the same answers to the four-letter words.
    assert.deepEqual((await statusAt(ensemble, id)).groups[0]!.voters, []);
    assert.match(await ensemble.word(id, "srvr"), /not currently serving/);
    return (await ensemble.word(id, "ruok")) === "imok";
  });
}

async function statusAt(ensemble: Ensemble, id: number) {
  const response = await fetch(`http://${ensemble.host}:${3880 + id}/status`);
  return (await response.json()) as { members: { name: string; peer: string }[]; groups: { voters: string[] }[] };
}

/**
 * Returns the peer address of each member of the consensus group, by name, as server `id` sees them. A server that is
 * waiting to be added also lists itself.
 */
async function membersAt(ensemble: Ensemble, id: number): Promise<Record<string, string>> {
  const { members } = await statusAt(ensemble, id);
  return Object.fromEntries(members.map(({ name, peer }) => [name, peer]));
}

/**
 * Asks server 1 to replace the servers 2 and 3 with 4 and 5. The new servers are fakes that answer at their election
 * ports but never catch up. Resolves when `/zookeeper/config` has changed.
 */
async function beginReplacement(t: TestContext, ensemble: Ensemble): Promise<void> {
  const silent = [4, 5].map((id) => {
    return createServer((_request, response) => response.end()).listen(3880 + id, ensemble.host);
  });
  try {
    const joining = [4, 5].map((id) => `server.${id}=${ensemble.member(id)}`).join();
    const client = await connectAdministrator(t, ensemble);
    reconfigure(client, { joining, leaving: "2,3" }).catch(() => {});
    await lists(ensemble, 2, [1, 4, 5]);
  } finally {
    await Promise.all(silent.map((server) => once(server.close(), "close")));
  }
}

test("a server that reconfig removes keeps running, and comes back under its number", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const client = await connectAdministrator(t, ensemble);
  const member = `server.3=${ensemble.member(3)}:participant`;
  for (let round = 0; round < 2; round++) {
    const [removal, without] = await reconfigure(client, { leaving: "3" });
    assert.equal(removal, 0);
    assert.doesNotMatch(without, /server\.3/);
    await waitsToJoin(ensemble, 3);
    await assert.rejects(RawClient.connect(t, ensemble.port(3), { host: ensemble.host }));
    const [addition, complete] = await reconfigure(client, { joining: member });
    assert.equal(addition, 0);
    assert.ok(complete.includes(member));
    const { op, record } = create(`/round-${round}`, { data: "x" });
    assert.equal((await client.request(op, record)).code, 0);
    await ensemble.serves();
    await holds(t, ensemble, 3, `/round-${round}`);
  }
});

test("reconfig makes a server an observer, and a participant again", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const client = await connectAdministrator(t, ensemble);
  for (const role of ["observer", "participant"]) {
    const joining = `server.3=${ensemble.member(3)}:${role}`;
    const [code, config] = await reconfigure(client, { joining });
    assert.equal(code, 0);
    assert.ok(config.includes(joining));
    const mode = role === "observer" ? role : "(follower|leader)";
    await until(`server 3 is ${role}`, async () => {
      return new RegExp(`Mode: ${mode}`).test(await ensemble.word(3, "srvr").catch(() => ""));
    });
  }
});

test("an observer replies to the reconfig that removes it", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const joining = `server.3=${ensemble.member(3)}:observer`;
  assert.equal((await reconfigure(await connectAdministrator(t, ensemble), { joining }))[0], 0);
  await until("server 3 is an observer", async () => {
    return (await ensemble.word(3, "srvr")).includes("Mode: observer");
  });
  const client = await connectAdministrator(t, ensemble, 3);
  assert.equal((await reconfigure(client, { leaving: "3" }))[0], 0);
  await waitsToJoin(ensemble, 3);
});

test("a server that was first started while all others were down can be added to their ensemble", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const writer = await connectAdministrator(t, ensemble);
  const { op, record } = create("/kept", { data: "x" });
  assert.equal((await writer.request(op, record)).code, 0);
  await Promise.all(FOUNDERS.map((id) => ensemble.kill(id)));
  ensemble.configure(4, [...FOUNDERS, 4], SETTINGS);
  ensemble.launch(4);
  await until("server 4 runs", async () => {
    return (await ensemble.word(4, "ruok").catch(() => "")) === "imok";
  });
  for (const id of FOUNDERS) ensemble.launch(id);
  await ensemble.serves();
  const client = await connectAdministrator(t, ensemble);
  const joining = `server.4=${ensemble.member(4)}:participant`;
  const [code, config] = await reconfigure(client, { joining });
  assert.equal(code, 0);
  assert.ok(config.includes(joining));
  await until("server 4 serves", async () => {
    return /Mode: follower/.test(await ensemble.word(4, "srvr").catch(() => ""));
  });
  await holds(t, ensemble, 4, "/kept");
});

test("a reconfig that would leave no quorum is rejected, and has no effect", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  await ensemble.kill(3);
  const client = await connectAdministrator(t, ensemble);
  const joining = [4, 5].map((id) => `server.${id}=${ensemble.member(id)}`).join();
  for (const [change, code] of [
    [{ leaving: "2" }, Code.newConfigNoQuorum],
    [{ joining }, Code.newConfigNoQuorum],
    [{ leaving: "1,2,3" }, Code.badArguments],
    [{ joining: "x", version: 5 }, Code.badVersion],
  ] as const) {
    assert.deepEqual(await reconfigure(client, change), [code, ""]);
  }
  await lists(ensemble, 2, FOUNDERS);
  // Removing servers 2 and 3 in one step is accepted. Removing server 2 first would leave servers 1 and 3 without a
  // quorum, because 3 is down.
  assert.equal((await reconfigure(client, { leaving: "2,3" }))[0], 0);
  await lists(ensemble, 1, [1]);
});

test("one reconfig replaces all servers, also the one that has received it", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  for (const id of [4, 5]) {
    ensemble.configure(id, [...FOUNDERS, id], SETTINGS);
    ensemble.launch(id);
    await until(`server ${id} runs`, () => fetch(`http://${ensemble.host}:${3880 + id}/`));
  }
  // Connect only now. This client sends no pings, so its session could expire while the servers start.
  const client = await connectAdministrator(t, ensemble);
  const { op, record } = create("/kept");
  assert.equal((await client.request(op, record)).code, 0);
  const joining = [4, 5].map((id) => `server.${id}=${ensemble.member(id)}`).join();
  const reply = await reconfigure(client, { joining, leaving: "1,2,3" }).catch(() => undefined);
  // The server may stop or lose its leader before it replies. Without a reply, we must wait for the change to complete
  // before stopping the removed servers.
  if (reply !== undefined) assert.equal(reply[0], 0);
  else {
    await until("only 4 and 5 are members", async () => {
      const known = await Promise.all([4, 5].map((id) => membersAt(ensemble, id)));
      return known.every((members) => Object.keys(members).join() === "4,5");
    });
  }
  await client.closed;
  await Promise.all(FOUNDERS.map((id) => ensemble.kill(id)));
  await holds(t, ensemble, 5, "/kept");
  await lists(ensemble, 4, [4, 5]);
});

test("a server that waits to be added finds the members that replace those of its zoo.cfg", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  for (const id of [4, 5]) {
    ensemble.configure(id, [...FOUNDERS, id], SETTINGS);
    ensemble.launch(id);
    await waitsToJoin(ensemble, id);
  }
  const first = await connectAdministrator(t, ensemble);
  // Ignore errors, because the server may stop before it replies.
  await reconfigure(first, { joining: `server.4=${ensemble.member(4)}`, leaving: "1,2,3" }).catch(() => {});
  await lists(ensemble, 4, [4]);
  const second = await connectAdministrator(t, ensemble, 4);
  assert.equal((await reconfigure(second, { joining: `server.5=${ensemble.member(5)}` }))[0], 0);
  await holds(t, ensemble, 5, "/");
});

test("a server that was down while all were replaced can be added again", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  ensemble.configure(4, [...FOUNDERS, 4], SETTINGS);
  ensemble.launch(4);
  await waitsToJoin(ensemble, 4);
  await ensemble.kill(3);
  const first = await connectAdministrator(t, ensemble);
  const change = { joining: `server.4=${ensemble.member(4)}`, leaving: "1,2,3" };
  // Ignore errors, because the server may stop before it replies.
  await reconfigure(first, change).catch(() => {});
  for (const id of [1, 2]) await waitsToJoin(ensemble, id);
  ensemble.launch(3);
  // No member is left that it knows, so it learns of its removal only when the ensemble dials it again.
  await until("server 3 runs", async () => (await ensemble.word(3, "ruok")) === "imok");
  const second = await connectAdministrator(t, ensemble, 4);
  assert.equal((await reconfigure(second, { joining: `server.3=${ensemble.member(3)}` }))[0], 0);
  await holds(t, ensemble, 3, "/");
});

test("a server moves to the port for clients that a reconfig gives it, and keeps its connections", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const client = await connectAdministrator(t, ensemble, 2);
  for (const number of [7, 8]) {
    const joining = `server.2=${ensemble.member(2)};${ensemble.host}:${ensemble.port(number)}`;
    assert.equal((await reconfigure(client, { joining }))[0], 0);
    await holds(t, ensemble, number, "/");
  }
  for (const former of [2, 7]) await assert.rejects(ensemble.word(former, "ruok"), { code: "ECONNREFUSED" });
});

test("of concurrent reconfigs with the same version, one succeeds", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const servers = [...FOUNDERS, ...FOUNDERS, ...FOUNDERS];
  const clients = await Promise.all(servers.map((id) => connectAdministrator(t, ensemble, id)));
  await lists(ensemble, 1, FOUNDERS);
  const [, before] = await reconfigure(clients[0]!, {});
  const version = Number.parseInt(before.split("version=")[1]!, 16);
  // Send concurrent reconfigs that change only an election port. They leave the consensus group's membership alone, so
  // any rejection must come from the check of the configuration's version.
  const changes = clients.map((client, index) => {
    const joining = `server.3=${ensemble.member(3)}${index}`;
    return reconfigure(client, { joining, version });
  });
  const codes = (await Promise.all(changes)).map(([code]) => code);
  assert.equal(codes.filter((code) => code === 0).length, 1, codes.join());
  assert.equal((await reconfigure(clients[0]!, { leaving: "9" }))[0], 0);
});

test("a participant that misses the first query of a reconfig counts for the quorum", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  await ensemble.kill(3);
  let queries = 0;
  const fourth = createServer((request, response) => {
    if (queries++ === 0) request.socket.destroy();
    else response.end();
  });
  t.after(() => fourth.close());
  await once(fourth.listen(0, ensemble.host), "listening");
  const { port } = fourth.address() as AddressInfo;
  const client = await connectAdministrator(t, ensemble);
  const [code] = await reconfigure(client, { joining: `server.4=${ensemble.host}:2884:${port}` });
  assert.deepEqual([code, queries], [0, 2]);
});

test("a member with 0.0.0.0 in its line counts for the quorum", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const client = await connectAdministrator(t, ensemble);
  // Put a wildcard address into the configuration with `reconfig`. In practice, this also happens when server 3 is the
  // first leader and has such an address in its `zoo.cfg`.
  const joining = `server.3=${ensemble.member(3).replace(ensemble.host, "0.0.0.0")}`;
  assert.equal((await reconfigure(client, { joining }))[0], 0);
  assert.equal((await reconfigure(client, { leaving: "2" }))[0], 0);
  await lists(ensemble, 3, [1, 3]);
});

test("a server logs why it closes the connection of a reconfig that takes too long", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  await beginReplacement(t, ensemble);
  const line = /reconfig .* closed: .* changes are missing: remove 2, remove 3/;
  await until("server 1 logs the missing changes", () => line.test(ensemble.log(1)));
});

test("the other servers complete a reconfig if the server that has received it is killed", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  await beginReplacement(t, ensemble);
  await ensemble.kill(1);
  const { op, record } = create("/kept");
  await until("the earlier participants accept a write", async () => {
    return (await (await connect(t, ensemble, 2)).request(op, record)).code === 0;
  });
  for (const id of [4, 5]) {
    ensemble.configure(id, [...FOUNDERS, id], SETTINGS);
    ensemble.launch(id);
  }
  for (const id of [2, 3]) await waitsToJoin(ensemble, id);
  await Promise.all([2, 3].map((id) => ensemble.kill(id)));
  await holds(t, ensemble, 5, "/kept");
  assert.deepEqual(Object.keys(await membersAt(ensemble, 4)), ["1", "4", "5"]);
});

test("a reconfig that cannot be completed is undone by another one, also while its server is paused", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  await beginReplacement(t, ensemble);
  ensemble.signal(1, "SIGSTOP");
  const joining = [2, 3].map((id) => `server.${id}=${ensemble.member(id)}`).join();
  await until("the servers 2 and 3 are listed again", async () => {
    const client = await connectAdministrator(t, ensemble, 2);
    return (await reconfigure(client, { joining, leaving: "4,5" }))[0] === 0;
  });
  ensemble.signal(1, "SIGCONT");
  await lists(ensemble, 1, FOUNDERS);
  assert.deepEqual(Object.keys(await membersAt(ensemble, 1)), ["1", "2", "3"]);
});

test("a leader that reconfig gives another port for its peers rejoins after its restart", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  await ensemble.start(...SETTINGS);
  const id = await ensemble.leader();
  const other = (id % 3) + 1;
  const client = await connectAdministrator(t, ensemble, other);
  const address = `${ensemble.host}:2887`;
  const joining = `server.${id}=${address}:${3880 + id}`;
  assert.equal((await reconfigure(client, { joining }))[0], 0);
  assert.equal((await membersAt(ensemble, other))[id], address);
  await until("the server has written its files", () => {
    const config = readFileSync(`${ensemble.directory}/${id}.cfg`, "utf8");
    return readFileSync(/dynamicConfigFile=(.*)/.exec(config)![1]!, "utf8").includes(address);
  });
  await ensemble.kill(id);
  ensemble.launch(id);
  const { op, record } = create("/later");
  assert.equal((await (await connect(t, ensemble, id)).request(op, record)).code, 0);
});
