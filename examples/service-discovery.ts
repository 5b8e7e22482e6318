// A load balancer that follows the instances of a service through ZooKeeper. The same code runs on Apache ZooKeeper.
//
//     npm install quorate
//     node service-discovery.ts

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import http from "node:http";
import { connect } from "quorate";
import { Cluster } from "quorate/testing";

const cluster = await Cluster.start({ nodes: 3, services: ["zookeeper"] });
const servers = cluster.nodes.map((node) => cluster.address(node, "zookeeper"));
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
  console.log(`answers from ${answers.toSorted((a, b) => a.localeCompare(b)).join(" and ")}`);
}

const [first, second] = [await startInstance("web-1"), await startInstance("web-2")];
await askAll(2);
await first.stop();
await askAll(1);
await Promise.all([second.stop(), balancer.close()]);
await cluster.close();

// Prints:
// answers from web-1 and web-2
// answers from web-2
