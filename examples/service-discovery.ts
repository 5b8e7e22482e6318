// A load balancer that follows the instances of a service through ZooKeeper, also when ZooKeeper's leader is killed.
// The same code runs on Apache ZooKeeper. It needs local-cluster.ts in the same folder.
//
//     npm install quorate
//     node service-discovery.ts

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import http from "node:http";
import { connect } from "quorate";

import { startCluster } from "./local-cluster.ts";

const cluster = await startCluster("--services", "zookeeper");
const servers = cluster.nodes.map(({ zookeeper }) => zookeeper);
const url = `zookeeper://${servers.join()}/shop`;

async function startInstance(name: string) {
  const server = http.createServer((_, response) => response.end(name));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const bound = server.address();
  assert.ok(bound !== null && typeof bound === "object");
  const q = connect(url);
  await q.register("web", `http://127.0.0.1:${bound.port}`); // gone with this process
  return { stop: () => q.close().then(() => server.close()) };
}

const balancer = connect(url);
const changes = new EventEmitter();
const web = await balancer.discover("web", () => changes.emit("change"));

async function askAll(instances: number) {
  while (web.addresses.length !== instances) await once(changes, "change");
  const answers = await Promise.all(web.addresses.map(async (at) => (await fetch(at)).text()));
  console.log(`answers from ${answers.toSorted((a, b) => a.localeCompare(b)).join(", ")}`);
}

const [first, second] = [await startInstance("web-1"), await startInstance("web-2")];
await askAll(2);

await cluster.killLeader();
console.log("ZooKeeper's leader is killed");
const third = await startInstance("web-3");
await askAll(3);

await first.stop();
await askAll(2);
await Promise.all([second.stop(), third.stop(), balancer.close()]);
await cluster.close();

// Prints:
// answers from web-1, web-2
// ZooKeeper's leader is killed
// answers from web-1, web-2, web-3
// answers from web-2, web-3
