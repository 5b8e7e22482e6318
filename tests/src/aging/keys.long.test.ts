import { test } from "node:test";

import { connect } from "quorate";
import { Chubby } from "quorate/chubby";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";

import { age, STEPS, type Workload } from "./aging.ts";
import { historyIsDiscarded, KEYS, KEYS_PER_STEP, QUOTAS, together, VALUE, writeLiveData } from "./live-data.ts";

/** Keys, locks, live maps and leases, from one client that lasts and from others that come and go. */
async function useClient(address: string): Promise<Workload> {
  const q = connect(address);
  await writeLiveData(q);
  await q.live("small/");
  const visit = async (count: number): Promise<void> => {
    await using visitor = connect(address);
    await using _map = await visitor.live(`watched/${count}/`);
    await using lease = await visitor.lease();
    await lease.put(`visitors/${count}`, "1");
  };
  const step = (count: number): Promise<unknown> => {
    return Promise.all([
      together(KEYS_PER_STEP, (i) => q.put(`large/${(count * KEYS_PER_STEP + i) % KEYS}`, VALUE)),
      together(4, (i) => q.lock(newName(count, i), () => {})),
      q.put(`small/${count}`, "1").then(() => q.delete(`small/${count}`)),
      count % STEPS === 0 && visit(count),
    ]);
  };
  return { step, close: () => q.close() };
}

const newName = (count: number, index: number): string => `order-${count}-${index}`;

test("etcd's memory and disk use stay bounded under steady load", (t) => {
  const begin = (cluster: Cluster, name: NodeName): Promise<Workload> => useClient(cluster.etcd(name));
  return age(t, { services: "etcd", flags: QUOTAS, begin, afterStep: historyIsDiscarded });
});

test("ZooKeeper's memory and disk use stay bounded under steady load", (t) => {
  // The servers delete the znode of an unused lock after a minute by default, which is about as long as this test
  // takes.
  const begin = (cluster: Cluster, name: NodeName): Promise<Workload> =>
    useClient(`zookeeper://${cluster.host}:${cluster.base(name) + 3}`);
  return age(t, { services: "zookeeper", flags: ["--zookeeper-container-ms", "500"], begin });
});

/** The same work on Chubby, with files, locks, directories that are watched, and sessions that come and go. */
async function useCell(endpoint: string): Promise<Workload> {
  const cell = new Chubby({ endpoints: [endpoint] });
  const write = async (path: string, contents: string): Promise<void> => {
    await using file = await cell.open(path, { create: "may" });
    await file.write(contents);
  };
  for (let key = 0; key < KEYS; key++) await write(`/large/${key}`, VALUE);
  await cell.open("/small", { create: "may", isDirectory: true, interests: ["children"], onEvent() {} });
  const visit = async (count: number): Promise<void> => {
    await using visitor = new Chubby({ endpoints: [endpoint] });
    await visitor.open("/small", { interests: ["children"], onEvent() {} });
    await visitor.open(`/visitors/${count}`, { create: "may", isEphemeral: true, contents: "1" });
  };
  const step = (count: number): Promise<unknown> => {
    return Promise.all([
      together(KEYS_PER_STEP, (i) => write(`/large/${(count * KEYS_PER_STEP + i) % KEYS}`, VALUE)),
      together(4, async (i) => (await cell.lock(`/locks/${newName(count, i)}`, { isEphemeral: true })).release()),
      cell.open(`/small/${count}`, { create: "may", contents: "1" }).then((file) => file.delete()),
      count % STEPS === 0 && visit(count),
    ]);
  };
  return { step, close: () => cell.close() };
}

test("Chubby's memory and disk use stay bounded under steady load", (t) => {
  return age(t, { services: "chubby", begin: (cluster, name) => useCell(cluster.http(name)) });
});
