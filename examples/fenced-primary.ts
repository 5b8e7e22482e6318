// A storage server rejects the late write of a former primary, by checking the sequencer of Chubby's lock. The lock
// itself survives when Chubby's master is killed. It needs local-cluster.ts in the same folder.
//
//     npm install quorate
//     node fenced-primary.ts

import { Chubby } from "quorate/chubby";

import { startCluster } from "./local-cluster.ts";

const cluster = await startCluster("--services", "chubby");
const endpoints = cluster.nodes.map(({ http }) => http);
const a = new Chubby({ endpoints });
const b = new Chubby({ endpoints });
const storage = new Chubby({ endpoints });

async function write(text: string, sequencer: string) {
  console.log(`${text}: ${(await storage.check(sequencer)) ? "stored" : "rejected"}`);
}

const first = await a.lock("/database/primary");
await write("a write of primary A", first.sequencer);

await cluster.killLeader();
console.log("Chubby's master is killed");
await write("another write of primary A", first.sequencer);

const waiting = b.lock("/database/primary");
await a.close(); // its session ends, while one of its writes is still under way
const second = await waiting;
await write("a write of primary B", second.sequencer);
await write("the late write of A", first.sequencer);

await Promise.all([b.close(), storage.close()]);
await cluster.close();

// Prints:
// a write of primary A: stored
// Chubby's master is killed
// another write of primary A: stored
// a write of primary B: stored
// the late write of A: rejected
