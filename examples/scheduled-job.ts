// A job that runs once per period, although the service has three instances, one of them shuts down, and a node
// is killed.
// It needs local-cluster.ts in the same folder.
//
//     npm install quorate
//     node scheduled-job.ts

import { EventEmitter, once } from "node:events";

import { connect } from "quorate";

import { startCluster } from "./local-cluster.ts";

const cluster = await startCluster();
const events = new EventEmitter();
const done = once(events, "done");
const periods = new Set<number>();

async function runInstance() {
  const q = connect(cluster.nodes.map(({ etcd }) => etcd).join()); // a real etcd works too
  const sendReport = async ({ due }: { due: number }) => {
    console.log(periods.has(due) ? "a report was sent twice" : `report ${periods.add(due).size}`);
    if (periods.size === 2) {
      console.log("this instance shuts down");
      void q.close({ timeoutMs: 25_000 }); // as at SIGTERM: the next instance takes over after this run
    }
    if (periods.size === 4) {
      await cluster.killLeader();
      console.log("the cluster's leader is killed");
    }
    if (periods.size === 6) events.emit("done");
  };
  void done.then(() => q.close({ timeoutMs: 25_000 }));
  await q.every("reports", 250, sendReport);
}

await Promise.all([runInstance(), runInstance(), runInstance()]);
await cluster.close();

// Prints:
// report 1
// report 2
// this instance shuts down
// report 3
// report 4
// the cluster's leader is killed
// report 5
// report 6
