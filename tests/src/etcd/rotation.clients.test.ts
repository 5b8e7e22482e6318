/**
 * The gRPC libraries of Python and Node get past a member that has restarted behind a firewall, and outlast a loss of
 * the quorum. Go's library is tested in ../faults, and through Kubernetes in
 * kubernetes/isolated-leader.clients.test.ts.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { Client, credentials, Metadata } from "@grpc/grpc-js";

import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { post } from "../node/requests.ts";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

const WRITER = fileURLToPath(new URL("../../python/grpc_writer.py", import.meta.url));
const PUT = "/etcdserverpb.KV/Put";
/** A PutRequest with the key "k". */
const REQUEST = Buffer.from("\x0a\x01k");

/** Sends 40 equal puts, 4 at a time, and resolves to their errors. */
type Writer = () => Promise<readonly string[]>;

function python(t: TestContext, addresses: string, policy: string): Writer {
  const program = new Program("/usr/bin/python3", [WRITER, addresses, policy]);
  t.after(() => program.kill());
  let rounds = 0;
  return async () => {
    program.write(`${++rounds}\n`);
    const [, errors] = await program.prints(new RegExp(`^${rounds} (.*)\n`, "m"), 120_000);
    return JSON.parse(errors!) as string[];
  };
}

function node(t: TestContext, addresses: string, policy: string): Writer {
  const options = {
    "grpc.service_config": JSON.stringify({ loadBalancingConfig: [{ [policy]: {} }] }),
    "grpc.use_local_subchannel_pool": 1,
  };
  const client = new Client(`ipv4:${addresses}`, credentials.createInsecure(), options);
  t.after(() => client.close());
  const same = (bytes: Buffer): Buffer => bytes;
  const put = (): Promise<string | undefined> =>
    new Promise((resolve) => {
      const [metadata, deadline] = [new Metadata(), Date.now() + 30_000];
      client.makeUnaryRequest(PUT, same, same, REQUEST, metadata, { deadline }, (error) => resolve(error?.message));
    });
  return async () => {
    const errors: (string | undefined)[] = [];
    const thread = async (): Promise<void> => {
      for (let i = 0; i < 10; i++) errors.push(await put());
    };
    await Promise.all(Array.from({ length: 4 }, thread));
    return errors.filter((error) => error !== undefined);
  };
}

const ROTATING = [
  [python, "round_robin"],
  [node, "round_robin"],
  [node, "pick_first"],
] as const;
/** Debian's gRPC for Python tries one address at a time. So it keeps returning to its first member. */
const ALL = [...ROTATING, [python, "pick_first"]] as const;

/**
 * Connects with each library and policy, with `first` as the first address. Returns a function that lets all of them
 * write.
 */
function connectAll(
  t: TestContext,
  cluster: Cluster,
  first: NodeName,
  clients: readonly (typeof ALL)[number][] = ROTATING,
): (when: string) => Promise<void> {
  const writers = clients.map(([library, policy]) => {
    return { name: `${library.name} with ${policy}`, write: library(t, cluster.endpoints(first).join(), policy) };
  });
  return async (when) => {
    const errors = await Promise.all(
      writers.map(async ({ name, write }) => (await write()).map((each) => `${name}: ${each}`)),
    );
    assert.deepEqual(errors.flat(), [], when);
  };
}

test("no write fails after the leader has restarted behind a firewall", (t) =>
  withCluster({ proxied: true, services: "etcd" }, async (cluster) => {
    const leader = await cluster.leader();
    const write = connectAll(t, cluster, leader);
    await write("at first");
    cluster.network.isolate(leader);
    await cluster.kill(leader);
    await cluster.launch(leader).serves("etcd");
    await Promise.all([write("after the restart"), connectAll(t, cluster, leader)("new, after the restart")]);
  }));

test("writes outlast a loss of the quorum that is longer than the request timeout", (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const others = cluster.others("n1").map((name) => cluster.process(name));
    for (const other of others) other.pause();
    await until("n1 has no leader", async () => (await cluster.status("n1")).group.leader === null);
    const written = connectAll(t, cluster, "n1", ALL)("during the outage");
    await assert.rejects(post(`${cluster.etcd("n1")}/v3/kv/put`, { key: btoa("k") }), /request timed out/);
    for (const other of others) other.resume();
    await written;
  }));
