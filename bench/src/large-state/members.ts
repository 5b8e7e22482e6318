/** One member of Quorate or of etcd, which a second one can join. */

import { Cluster } from "@quorate/testkit/cluster";
import { commandIn, quorate } from "@quorate/testkit/node-process";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import type { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { HOST, nextPortBase } from "../clusters.ts";

const QUOTA = String(2 ** 35);

export interface Server {
  /** The client addresses (`host:port`) of the first and the second member. */
  readonly endpoints: readonly [string, string];
  /** Starts the first member, keeping any data from an earlier start. */
  readonly launch: () => Program;
  /** Adds the second member as a learner, and starts it. */
  readonly join: () => Promise<Program>;
  readonly stop: () => Promise<void>;
}

/** @param checkout - Another checkout of this repository whose `quorate` command runs instead of ours. */
export function quorateServer(checkout?: string): Server {
  const nodes = new Cluster({
    names: ["n1"],
    services: "etcd",
    flags: ["--quota-bytes", QUOTA],
    host: HOST,
    portBase: nextPortBase(),
    ...(checkout !== undefined && { program: commandIn(checkout) }),
  });
  return {
    endpoints: [nodes.etcd("n1"), nodes.etcd("n2")],
    launch: () => nodes.launch("n1"),
    join: async () => {
      const address = ["--address", nodes.peer("n2"), "--endpoints", nodes.http("n1")];
      const { status, stderr } = await quorate("members", "add", "n2", "--learner", ...address);
      if (status !== 0) throw new Error(stderr);
      nodes.launchAdded("n2", nodes.peer("n1"));
      return nodes.process("n2");
    },
    stop: () => nodes.stop(),
  };
}

export function etcdServer(): Server {
  const place = { host: HOST, portBase: nextPortBase() };
  // Lower etcd's snapshot count, because with the default of 100,000 its in-memory log entries alone would take a
  // gigabyte.
  const flags = ["--snapshot-count", "10000", "--quota-backend-bytes", QUOTA, "--log-level", "error"];
  const first = new EtcdCluster({ ...place, flags });
  const joining = [...flags, "--initial-cluster-state", "existing"];
  const both = new EtcdCluster({ ...place, members: 2, flags: joining });
  return {
    endpoints: [both.endpoint("n1"), both.endpoint("n2")],
    launch: () => {
      first.launch("n1");
      return first.process("n1");
    },
    join: async () => {
      const peerURLs = [`http://${HOST}:${both.port("n2") + 1}`];
      const request = { method: "POST", body: JSON.stringify({ peerURLs, isLearner: true }) };
      const url = `http://${first.endpoint()}/v3/cluster/member/add`;
      await until("etcd adds a learner", async () => (await fetch(url, request)).ok);
      both.launch("n2");
      return both.process("n2");
    },
    stop: async () => {
      await Promise.all([first.stop(), both.stop()]);
    },
  };
}
