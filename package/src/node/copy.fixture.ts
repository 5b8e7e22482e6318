/** A copy of a service that hands out tickets: `node copy.fixture.js NAME DATA_DIR CLUSTER STEP`. Prints each ticket that it gets. */

import { setTimeout as pause } from "node:timers/promises";

import { Node } from "./index.ts";

const [name = "", dataDir = "", cluster = "", step = ""] = process.argv.slice(2);
// Created by the test.
const members = JSON.parse(cluster) as Readonly<Record<string, string>>;
const [host] = members[name]!.split(":");
const node = new Node({
  name,
  dataDir,
  cluster: members,
  flags: { host, httpPort: 0, etcdPort: 0, logLevel: "fatal" },
});
const tickets = node.replicate("tickets", {
  initial: { last: 0 },
  apply: (state) => (state.last += Number(step)),
});
await node.start();
for (;;) {
  console.log(await tickets.execute({}));
  await pause(5);
}
