import assert from "node:assert/strict";
import { test } from "node:test";

import { Code } from "../state/errors.ts";
import { create, TestClient } from "../state/requests.fixture.ts";
import { adminCommands } from "./admin-commands.ts";
import { Read, RECONFIG } from "./opcodes.ts";
import { RawClient, type Served, serve } from "./server.fixture.ts";
import { answerWord } from "./words.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The answer of a command, as a client parses it. */
function run({ view }: Pick<Served["server"], "view">, name: string, query: string = ""): Fields {
  const { answer } = adminCommands.find(({ names }) => names.includes(name))!;
  return JSON.parse(JSON.stringify(answer(view, new URLSearchParams(query)))) as Fields;
}

test("every command of the AdminServer answers with its usual name and without an error", async (t) => {
  const { server, port, group } = await serve(t);
  await RawClient.connect(t, port);
  group.report({ voters: ["n1", "n2"] });
  for (const { names } of adminCommands) {
    const { command, error } = run(server, names.at(-1)!, "traceMask=306");
    assert.deepEqual([command, error], [names[0], null]);
  }
});

test("without a leader or read-only mode, the AdminServer answers only commands about the server itself", async (t) => {
  const { server, group } = await serve(t, { allowsReadOnly: false });
  group.report({ leader: undefined });
  assert.match(String(run(server, "ruok")["error"]), /not currently serving requests$/);
  assert.equal(run(server, "monitor")["error"], null);
});

const CONFIG = "server.1=a:1:2:participant\nserver.2=[::2]:1:2:participant;b:3\nserver.3=c:1:2:observer";

test("commands report the ensemble as /zookeeper/config names it", async (t) => {
  const { server, store, group } = await serve(t);
  group.report({ voters: ["1", "2+3"], leader: "2+3" });
  assert.equal(run(server, "leader")["leader_id"], undefined);
  assert.deepEqual(run(server, "zabstate")["zabstate"], "");
  const { zxid } = new TestClient(store).serve({ type: "configure", config: CONFIG });
  assert.deepEqual(run(server, "leader"), {
    command: "leader",
    error: null,
    is_leader: true,
    leader_id: 2,
    leader_ip: "::2",
  });
  const config = run(server, "voting_view")["current_config"] as Readonly<Record<string, Fields>>;
  assert.deepEqual(Object.keys(config), ["1", "2"]);
  assert.deepEqual(config["2"], {
    server_addresses: ["[::2]:1"],
    election_addresses: ["[::2]:2"],
    client_address: "b:3",
    learner_type: "participant",
  });
  assert.deepEqual(run({ view: { ...server.view, name: "2+3" } }, "zabstate"), {
    command: "zabstate",
    error: null,
    myid: 2,
    is_leader: true,
    quorum_address: { one: "[::2]:1", all_addresses: ["[::2]:1"], all_ports: [1], all_host_strings: ["::2"] },
    election_address: { one: "[::2]:2", all_addresses: ["[::2]:2"], all_ports: [2], all_host_strings: ["::2"] },
    client_address: "b:3",
    voting: true,
    last_zxid: `0x${zxid.toString(16)}`,
    zab_epoch: 1,
    zab_counter: zxid % 2 ** 32,
    zabstate: "broadcast",
  });
});

test("a reset of the statistics of observers applies to their connections", async (t) => {
  const link = { address: { host: "h", port: 1 }, sentMessages: 5 };
  const { server, group } = await serve(t, { links: () => new Map([["3", link]]) });
  group.report({ peers: [{ node: "3", match: 0, active: true, slow: false, state: "" }] });
  const observer = { remote_socket_address: "h:1", sid: 3, packets_sent: 5 };
  assert.deepEqual(run(server, "observers")["observers"], [observer]);
  run(server, "observer_connection_stat_reset");
  link.sentMessages = 7;
  assert.deepEqual(run(server, "observers")["observers"], [{ ...observer, packets_sent: 2 }]);
});

test("replicas have the same hashes at the same zxids, and their last snapshot", () => {
  const client = new TestClient();
  for (let node = 0; node < 300; node++) client.do(create(`/n${node}`));
  const { store } = client;
  assert.deepEqual(
    store.digests.all.map(({ zxid }) => zxid % 2 ** 32),
    [128, 256],
  );
  assert.equal(store.lastSnapshot, undefined);
  const { zxid } = store;
  store.snapshot().close();
  client.do(create("/later"));
  assert.equal(store.lastSnapshot!.zxid, zxid);
});

test("the mask selects the lines of the trace", async (t) => {
  const lines: string[] = [];
  const trace = (_fields: unknown, text?: string): void => void lines.push(text ?? "");
  const { server, port } = await serve(t, { logger: { isLevelEnabled: () => true, trace } });
  const client = await RawClient.connect(t, port);
  await client.request(Read.ping, new Uint8Array(0));
  await client.request(create("/a").op, create("/a").record);
  assert.deepEqual(lines, ["connected", "request"]);
  assert.equal(run(server, "set_trace_mask", "traceMask=8")["tracemask"], 8);
  assert.equal(run(server, "get_trace_mask")["tracemask"], 8);
  await client.request(Read.ping, new Uint8Array(0));
  await client.request(create("/b").op, create("/b").record);
  assert.deepEqual(lines, ["connected", "request", "ping"]);
  assert.match(String(run(server, "set_trace_mask", "traceMask=x")["error"]), /got x$/);
});

test("the statistics contain the sizes of replies, and list connections with TLS separately", async (t) => {
  const { server, port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  run(server, "stat_reset");
  await client.request(Read.sync, (out) => out.text("/abc"));
  await client.request(Read.ping, new Uint8Array(0));
  const sizes = { last_buffer_size: 16, min_buffer_size: 16, max_buffer_size: 24 };
  const stats = run(server, "server_stats");
  assert.deepEqual(stats["client_response"], sizes);
  assert.deepEqual((stats["server_stats"] as Fields)["client_response_stats"], sizes);
  assert.equal(run(server, "monitor")["max_client_response_size"], 24);
  assert.deepEqual(run(server, "connections")["secure_connections"], []);
  for (const each of server.view.clients) each.isSecure = true;
  const { connections, secure_connections: secure } = run(server, "connections");
  assert.deepEqual([connections, (secure as Fields[])[0]!["last_zxid"]], [[], store.zxid]);
});

test("an observer reports the size of the quorum and the server that it follows", async (t) => {
  const { server, group } = await serve(t);
  group.report({ role: "follower", leader: "2+3", voters: ["1", "2+3"], learners: ["n1"] });
  const { quorum_size: size, observer_master_id: master } = run(server, "monitor");
  assert.deepEqual([size, master], [2, 2]);
});

test("a read-only server reports its mode in srvr and stat, and rejects a reconfig", async (t) => {
  const { server, group, port } = await serve(t, { tickMs: 1 });
  const before = await RawClient.connect(t, port);
  group.report({ leader: undefined });
  await before.closed;
  for (const word of ["srvr", "stat"]) {
    const answer = answerWord({ type: "word", word, mask: 0 }, new Set("*"), server.view)!;
    assert.equal(answer.split("\n")[1], "READ-ONLY mode; serving only read-only clients");
  }
  const client = await RawClient.connect(t, port, { readOnly: true });
  assert.equal((await client.request(RECONFIG, new Uint8Array(20))).code, Code.notReadOnly);
});
