// A job that runs once per period, although the service has three copies, one of them shuts down, and a node crashes.
//
//     npm install quorate
//     node scheduled-job.mjs

import { Cluster } from "quorate/testing";

const cluster = await Cluster.start({ nodes: 3 });
const done = new AbortController();
const periods = new Set();

async function copyOfTheService() {
  const q = cluster.connect(); // in production: connect("10.0.0.1:7502,…"), also to a real etcd
  const sendReport = async ({ due }) => {
    console.log(periods.has(due) ? "a report was sent twice" : `report ${periods.add(due).size}`);
    if (periods.size === 2) {
      console.log("this copy shuts down");
      void q.close(); // as at SIGTERM: the next copy takes over after this run
    }
    if (periods.size === 4) {
      console.log("the leader of the cluster crashes");
      await cluster.crash(await cluster.leader());
    }
    if (periods.size === 6) done.abort();
  };
  await q.every("reports", 250, sendReport, { signal: done.signal });
}

await Promise.all([copyOfTheService(), copyOfTheService(), copyOfTheService()]);
await cluster.close();

// Prints:
// report 1
// report 2
// this copy shuts down
// report 3
// report 4
// the leader of the cluster crashes
// report 5
// report 6
