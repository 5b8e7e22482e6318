// Three processes find each other by gossip, and share a list without any server. One is killed and comes back, and all
// end with the same list.
//
//     npm install quorate
//     node shared-list.ts

import { fork } from "node:child_process";
import { once } from "node:events";
import type { VersionVector } from "quorate/clocks";
import { list, lww, Replica } from "quorate/crdt";
import { Mesh } from "quorate/mesh";

interface Messages {
  edit: Uint8Array;
  /** Asks the others for what this version lacks. The version arrives as plain JSON, which `encode` takes too. */
  version: { actor: string; version: VersionVector | Record<string, number> };
  /** An answer comes in parts, between two marks. */
  [answer: `catch-up/${string}`]: "start" | Uint8Array | "end";
}

/** A message has at most 512 KiB, and a long list has more. */
const PART_BYTES = 500_000;

/** Joins the peers, and returns a replica that stays in step with theirs. */
async function share(name: string, seeds: string[]) {
  const mesh = await Mesh.join<Messages>({ name, cluster: "list", listen: "127.0.0.1:0", seeds });
  // Each start takes a new actor, because a process that was killed has forgotten its edits.
  const actor = crypto.randomUUID().slice(-12);
  const replica = new Replica(list(lww.string), actor);

  // Send each edit as it happens. Edits can be merged in any order.
  replica.observe((_changes, { local }) => {
    const edit = local ? replica.delta() : undefined;
    if (edit) mesh.publish("edit", edit);
  });
  mesh.subscribe("edit", (edit) => replica.merge(edit));

  // The mesh keeps no history, so catch up at the start, and whenever edits may have passed this process by.
  mesh.subscribe("version", (asked) => {
    if (asked.actor === actor) return;
    const [topic, edits] = [`catch-up/${asked.actor}` as const, replica.encode(asked.version)];
    mesh.publish(topic, "start");
    for (let at = 0; at < edits.length; at += PART_BYTES) mesh.publish(topic, edits.subarray(at, at + PART_BYTES));
    mesh.publish(topic, "end");
  });
  const answers = new Map<string, Uint8Array[]>();
  mesh.subscribe(`catch-up/${actor}`, (part, publisher) => {
    // A new start discards the half of an answer that a peer has sent before it was killed.
    if (part === "start") answers.set(publisher, []);
    else if (part === "end") replica.merge(Buffer.concat(answers.get(publisher) ?? []));
    else answers.get(publisher)?.push(part);
  });
  const catchUp = () => mesh.publish("version", { actor, version: replica.version });
  mesh.on("join", catchUp).on("missed", catchUp);
  catchUp();
  return { replica, address: mesh.address };
}

/** A peer's process. It adds the items that it is sent, and reports its list. */
async function runPeer(name: string, seeds: string[]) {
  const { replica, address } = await share(name, seeds);
  const report = () => process.send?.({ address, items: replica.value });
  replica.observe(report);
  process.on("message", (item: string) => replica.mutate((items) => items.push().set(item), Date.now()));
  process.on("disconnect", () => process.exit());
  report();
}

/** Starts a peer that is told the address of only one other. */
async function start(name: string, ...seeds: string[]) {
  const child = fork(import.meta.filename, [name, ...seeds]);
  let reported: { address: string; items: string[] } = { address: "", items: [] };
  child.on("message", (latest: typeof reported) => (reported = latest));
  await once(child, "message");
  const listOf = async (length: number) => {
    while (reported.items.length < length) await once(child, "message");
    return `${name}: ${reported.items.join(", ")}`;
  };
  return { child, address: reported.address, listOf };
}

async function demonstrate() {
  const ada = await start("ada");
  let bob = await start("bob", ada.address);
  const cy = await start("cy", bob.address);
  bob.child.send("milk");
  await Promise.all([ada.listOf(1), cy.listOf(1)]);

  // Cy was only told of Bob, but has found Ada by gossip.
  bob.child.kill("SIGKILL");
  await once(bob.child, "exit");
  console.log("bob is killed");
  cy.child.send("eggs");
  console.log(await ada.listOf(2));

  // Bob comes back with nothing, and gets the list from the others.
  bob = await start("bob", cy.address);
  await bob.listOf(2);
  bob.child.send("tea");
  for (const peer of [ada, bob, cy]) console.log(await peer.listOf(3));
  for (const peer of [ada, bob, cy]) peer.child.disconnect();
}

const [name = "", ...seeds] = process.argv.slice(2);
await (name === "" ? demonstrate() : runPeer(name, seeds));

// Prints:
// bob is killed
// ada: milk, eggs
// ada: milk, eggs, tea
// bob: milk, eggs, tea
// cy: milk, eggs, tea
