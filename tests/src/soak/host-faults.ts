/** Faults of names, addresses and packets. They need separate hosts, and are skipped without them. */

import { setTimeout as pause } from "node:timers/promises";

import { connect } from "quorate";

import { NAMES } from "@quorate/testkit/cluster";
import type { Hosts } from "@quorate/testkit/hosts";
import { type Fault, patiently, type Stage } from "./workload.ts";

export const HOST_FAULTS: Readonly<Record<string, Fault>> = {
  // A member restarts while every DNS lookup takes longer than the timeout of a handshake between members.
  "slow-names": onHosts(async ({ cluster, victim }, { nameServer }) => {
    nameServer.delayMs = 6000;
    await cluster.kill(victim);
    cluster.launch(victim);
    await patiently(`${victim} serves despite the slow name server`, async () => {
      if (!(await cluster.status(victim)).healthy) throw new Error("it is not healthy");
    });
    nameServer.delayMs = 0;
  }),

  // All members restart at each other's addresses, as pods do, and the name server gives the old ones for a while.
  "new-addresses": onHosts(async ({ cluster, scale }, hosts) => {
    await cluster.killAll();
    hosts.swapAddresses(NAMES);
    for (const name of NAMES) cluster.launch(name);
    await pause(10_000 * scale);
    hosts.publishAddresses();
  }),

  // The leader's heartbeats arrive, but its larger entries do not. Another member must take over.
  "wrong-mtu": onHosts(async ({ cluster, name }, hosts) => {
    const leader = await patiently("etcd has a leader", () => cluster.leader());
    hosts.dropLargePackets(leader);
    await using q = connect(cluster.others(leader).map((other) => cluster.etcd(other)));
    await patiently("etcd stores a value of several packets", () => {
      return q.put(`${name}/packets`, new Uint8Array(5000));
    });
    hosts.repair();
  }),
};

function onHosts(fault: (stage: Stage, hosts: Hosts) => Promise<void>): Fault {
  return async (stage) => {
    const { hosts } = stage.cluster;
    if (hosts === undefined) stage.note("skipped for lack of network namespaces");
    else await fault(stage, hosts);
  };
}
