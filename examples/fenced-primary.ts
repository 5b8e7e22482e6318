// A storage server rejects the late write of a former primary, by checking the sequencer of Chubby's lock.
//
//     npm install quorate
//     node fenced-primary.ts

import { Chubby } from "quorate/chubby";
import { Cluster } from "quorate/testing";

const cluster = await Cluster.start({ nodes: 3, services: ["chubby"] });
const endpoints = cluster.nodes.map((node) => cluster.address(node, "http"));
const a = new Chubby({ endpoints });
const b = new Chubby({ endpoints });
const storage = new Chubby({ endpoints });

async function write(text: string, sequencer: string) {
  console.log(`${text}: ${(await storage.check(sequencer)) ? "stored" : "rejected"}`);
}

const first = await a.lock("/database/primary");
await write("a write of primary A", first.sequencer);

const waiting = b.lock("/database/primary");
await a.close(); // its session ends, while one of its writes is still under way
const second = await waiting;
await write("a write of primary B", second.sequencer);
await write("the late write of A", first.sequencer);

await Promise.all([b.close(), storage.close()]);
await cluster.close();

// Prints:
// a write of primary A: stored
// a write of primary B: stored
// the late write of A: rejected
