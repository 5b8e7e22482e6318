/** Parts of programs that several runtimes and tools run against the installed package. */

import { ENTRY_POINTS } from "./documented-code.ts";

/**
 * TypeScript that loads every entry point, fails over a cluster, and restarts an embedded node. Needs the functions
 * `load` and `same`.
 */
export const TOUR: string = `
  for (const name of ${JSON.stringify(ENTRY_POINTS)}) same(Object.keys(await load(name)).length > 0, true);
  const { Cluster } = await load("quorate/testing");
  const cluster = await Cluster.start();
  const q = (await load("quorate")).connect(cluster.endpoints);
  await q.put("a", "1");
  await cluster.crash(await cluster.leader());
  await q.lock("l", async (lock: any) => lock.put("a", (await q.get("a")) + "2"));
  same(await q.get("a"), "12");
  await q.close();
  await cluster.close();

  const { Node } = await load("quorate/node");
  const dataDir = "data-" + process.pid;
  for (const guest of ["Ada", "Bob"]) {
    const node = new Node({ name: "n1", dataDir, flags: { portBase: 0 } });
    const apply = (taken: any, name: any) => (taken.seat ??= name);
    const seats = node.replicate("seats", { initial: {}, apply });
    await node.start();
    same(await seats.execute(guest), "Ada");
    await node.connect().put("guest", guest);
    await node.close();
  }`;

/** Declares `storeDocument(endpoint)`, which resolves when the service has stored an edit. */
export const STORE_A_DOCUMENT = `
  import { Doc, SharedText } from "quorate/crdt";
  import { SharedDocument } from "quorate/documents";
  async function storeDocument(endpoint) {
    const doc = new Doc({ client: Math.floor(Math.random() * 2 ** 32) });
    const notes = new SharedDocument({ endpoints: [endpoint], name: "notes", doc });
    doc.root("body", SharedText).insert(0, "Hello");
    do await new Promise((resolve) => setTimeout(resolve, 10));
    while (notes.status !== "open" || !notes.isStored);
    await notes.close();
  }`;
