/**
 * One instance of a service that hands out tickets: `node tickets.fixture.js NAME DATA_DIR CLUSTER STEP`. It prints
 * each ticket that it gets.
 */

import { setTimeout as pause } from "node:timers/promises";

import { Node } from "@quorate/package/node";

const [name = "", dataDir = "", cluster = "", step = ""] = process.argv.slice(2);
// The cast is safe because the test created this JSON.
const members = JSON.parse(cluster) as Readonly<Record<string, string>>;
const node = new Node({ name, dataDir, members, flags: { logLevel: "fatal" } });
const tickets = node.replicate("tickets", { initial: { last: 0 }, apply: (state) => (state.last += Number(step)) });
await node.start();
for (;;) {
  console.log(await tickets.execute({}));
  await pause(5);
}
