/**
 * Fuzzes every port of real nodes for a fixed time while another client writes. It does so on an open cluster and on a
 * secured one. `QUORATE_FUZZ_SECONDS` is the total time for both, and `QUORATE_FUZZ_SEED` is the seed. In runs of four
 * minutes or more, the nodes are also killed in turn.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { chainBy } from "@quorate/testkit/chain";
import { type Cluster, ENGINES, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { SerfCluster } from "@quorate/testkit/peers/serf";

import { Random } from "../../../protocols/kernel/dist/index.js";
import { Keyring } from "../../../libraries/serf/dist/wire/keyring.js";
import { connect, connectSecurely } from "../etcd/client.ts";
import { Fuzzer, oneOf, type Target } from "./fuzzer.ts";
import { HostileMember } from "./hostile-member.ts";
import { Probe } from "./probe.ts";
import {
  etcdSessions,
  gossipPackets,
  gossipStreams,
  httpSessions,
  rpcSessions,
  sealed,
  zookeeperSessions,
} from "./sessions.ts";
import { documentSessions, ethereumSessions, nameQueries, serviceSessions } from "./web-sessions.ts";

const SECONDS = Number(process.env["QUORATE_FUZZ_SECONDS"] ?? 60);
const SEED = Number(process.env["QUORATE_FUZZ_SEED"] ?? 1);
/** Minimum duration of a run in which nodes are killed. */
const KILLING_SECONDS = 240;
const KILL_EVERY_MS = 60_000;
/** Maximum memory of a node during the attack, its data included. */
const MEMORY_MB = 512;
/**
 * Limit on the 99th percentile of write latency. Machines differ in speed, so it is loose and only detects a node that
 * hangs.
 */
const WORST_P99_MS = 15_000;

/** The key that encrypts gossip at the secured agent. */
const KEY = Buffer.alloc(32, 7);

for (const isSecured of [false, true]) {
  const name = isSecured ? "a secured" : "an open";
  test(`the nodes of ${name} cluster survive ${SECONDS / 2} s of arbitrary input on every port`, async (t) => {
    await withCluster({ tls: isSecured, services: "etcd,zookeeper,chubby,documents" }, (cluster) => fuzz(t, cluster));
  });

  test(`the validators of ${name} chain survive ${SECONDS / 10} s of arbitrary input on their ports`, (t) =>
    withCluster(chainBy("proof-of-authority", { tls: isSecured }), async (cluster) => {
      const { security, host } = cluster;
      const tls = security && { ...security.authority.issue({ names: ["client"] }), ca: security.authority.pem };
      const [fuzzer, session] = [new Fuzzer(), oneOf(ethereumSessions())];
      const ports = NAMES.flatMap((node) => [cluster.base(node) + 4, cluster.base(node) + 7]);
      for (const [i, port] of ports.entries()) {
        fuzzer.attack({ name: String(port), host, port, protocol: "tcp", tls, session }, new Random(SEED).fork(i));
      }
      try {
        const memory = await watch(cluster, (SECONDS / 10) * 1000, Infinity);
        t.diagnostic(`connections: ${[...fuzzer.sent.values()].join(", ")}; memory: at most ${memory} MB`);
      } finally {
        await fuzzer.stop();
      }
      await cluster.serving(...NAMES);
    }));

  test(`${name} Serf agent survives ${SECONDS / 10} s of arbitrary input on every port`, (t) =>
    SerfCluster.with(async (cluster) => {
      const flags = isSecured ? [cluster.configuration({ encrypt_key: KEY.toString("base64") })] : [];
      await cluster.start("q", "a", { flags });
      const fuzzer = new Fuzzer();
      const targets = agentTargets(cluster.address("a").split(":")[0]!, isSecured ? new Keyring([KEY]) : undefined);
      for (const [i, target] of targets.entries()) fuzzer.attack(target, new Random(SEED).fork(i));
      await pause((SECONDS / 10) * 1000);
      await fuzzer.stop();
      t.diagnostic([...fuzzer.sent].map(([target, count]) => `${target} ${count}`).join(", "));
      assert.ok((await cluster.members("a")).some((member) => member.name === "a" && member.status === "alive"));
      assert.ok(residentMegabytes(cluster.pid("a")) < MEMORY_MB);
    }));
}

for (const engine of ENGINES) {
  test(`on ${engine}, no message of another member stops a member`, (t) =>
    withCluster({ engine }, async (cluster) => {
      const member = new HostileMember(cluster, SEED, { sendsLog: true });
      const fuzzer = new Fuzzer();
      for (const [i, name] of NAMES.entries()) {
        const from = cluster.others(name)[0]!;
        const session = (random: Random) => member.session(random, from, name);
        const port = cluster.base(name) + 1;
        const target = { name, host: cluster.host, port, protocol: "tcp", session } as const;
        for (let n = 0; n < 4; n++) fuzzer.attack(target, new Random(SEED).fork(4 * i + n));
      }
      const memory = await watch(cluster, (SECONDS / 10) * 1000, Infinity);
      await fuzzer.stop();
      t.diagnostic(`connections: ${[...fuzzer.sent.values()].join(", ")}; memory: at most ${memory} MB`);
    }));
}

async function fuzz(t: TestContext, cluster: Cluster): Promise<void> {
  const targets = await targetsOf(cluster);
  const probe = new Probe(NAMES.map((name) => clientOf(cluster, name)));
  await pause(3000);
  const usual = probe.take();
  const fuzzer = new Fuzzer();
  for (const [i, target] of targets.entries()) fuzzer.attack(target, new Random(SEED).fork(i));
  const killEveryMs = SECONDS < KILLING_SECONDS ? Infinity : KILL_EVERY_MS;
  const memory = await watch(cluster, (SECONDS / 2) * 1000, killEveryMs).catch(async (error) => {
    // Stop the fuzzer and the probe, because either would keep this process alive.
    await Promise.allSettled([fuzzer.stop(), probe.stop()]);
    throw error;
  });
  const attacked = probe.take();
  await fuzzer.stop();
  const writes = await probe.stop();
  for (const name of NAMES) assert.ok(!cluster.process(name).isEnded, `${name} runs`);
  const counts = [...fuzzer.sent].map(([name, count]) => `${name} ${count}`).join(", ");
  t.diagnostic(`connections and datagrams: ${counts}`);
  t.diagnostic(
    `p50 and p99 of ${writes} writes: usually ${usual.p50} and ${usual.p99} ms, attacked ${attacked.p50} and ${attacked.p99} ms`,
  );
  t.diagnostic(`memory: at most ${memory} MB`);
  assert.ok(attacked.p99 < WORST_P99_MS, `p99 of ${attacked.p99} ms`);
}

/**
 * Checks that all nodes keep running and stay within the memory limit. It also kills one node after another, every
 * `killEveryMs`.
 */
async function watch(cluster: Cluster, durationMs: number, killEveryMs: number): Promise<number> {
  const end = performance.now() + durationMs;
  let most = 0;
  let nextKill = performance.now() + killEveryMs;
  for (let turn = 0; performance.now() < end;) {
    for (const name of NAMES) {
      const process = cluster.process(name);
      assert.ok(!process.isEnded, `${name} has ended: ${process.errorLines.join("; ")}`);
      const megabytes = residentMegabytes(process.pid);
      assert.ok(megabytes < MEMORY_MB, `${name} takes ${megabytes} MB`);
      most = Math.max(most, megabytes);
    }
    if (performance.now() > nextKill) {
      const victim = NAMES[turn++ % NAMES.length]!;
      await cluster.process(victim).killed();
      await cluster.start(victim);
      nextKill = performance.now() + killEveryMs;
    }
    await pause(500);
  }
  return most;
}

function residentMegabytes(pid: number): number {
  const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)![1]) / 1024);
}

function clientOf(cluster: Cluster, name: NodeName): ReturnType<typeof connect> {
  const { security } = cluster;
  const endpoint = cluster.etcd(name);
  return security === undefined ? connect(endpoint) : connectSecurely(endpoint, security.credentials);
}

async function targetsOf(cluster: Cluster): Promise<readonly Target[]> {
  const { security, host } = cluster;
  const identity = (name: string) => ({ ...security!.authority.issue({ names: [name] }), ca: security!.authority.pem });
  const client = security && identity("client");
  const etcd = await etcdSessions();
  const services = serviceSessions();
  const member = new HostileMember(cluster, SEED, { sendsLog: false });
  return NAMES.flatMap((name): readonly Target[] => {
    const from = cluster.others(name)[0]!;
    const at = (port: number, label: string) =>
      ({ name: label, host, port: cluster.base(name) + port, protocol: "tcp" }) as const;
    const targets: Target[] = [
      { ...at(0, "http"), tls: client, session: oneOf(httpSessions()) },
      { ...at(0, "locks"), tls: client, session: oneOf(services) },
      { ...at(0, "documents"), tls: client, session: oneOf(documentSessions()) },
      { ...at(1, "peers"), tls: security && identity(from), session: (random) => member.session(random, from, name) },
      { ...at(2, "etcd"), tls: client, session: oneOf(etcd) },
      { ...at(3, "zookeeper"), session: oneOf(zookeeperSessions()) },
      { ...at(9, "dns"), protocol: "udp", session: oneOf(nameQueries()) },
    ];
    if (security) targets.push({ ...at(8, "zookeeper over TLS"), tls: client, session: oneOf(zookeeperSessions()) });
    return targets;
  });
}

function agentTargets(host: string, keyring: Keyring | undefined): readonly Target[] {
  const seal = (open: Target["session"], encrypt: (bytes: Uint8Array) => Uint8Array): Target["session"] => {
    if (keyring === undefined) return open;
    return (random) => open(random).map((bytes) => (random.chance(1, 10) ? bytes : encrypt(bytes)));
  };
  const streams = seal(oneOf(gossipStreams()), (plain) => sealed(plain, keyring!));
  const packets = seal(oneOf(gossipPackets()), (plain) => keyring!.encrypt(plain));
  return [
    { name: "gossip over TCP", host, port: 7946, protocol: "tcp", session: streams },
    { name: "gossip over UDP", host, port: 7946, protocol: "udp", session: packets },
    { name: "RPC", host, port: 7373, protocol: "tcp", session: oneOf(rpcSessions()) },
  ];
}
