// A service with a connection and a schedule for each tenant. Its three instances divide both, and one shuts down.
// It needs local-cluster.ts in the same folder.
//
//     npm install quorate
//     node tenant-service.ts

import { EventEmitter, once } from "node:events";

import { connect, type Lock } from "quorate";

import { startCluster } from "./local-cluster.ts";

const cluster = await startCluster();
const address = cluster.nodes.map(({ etcd }) => etcd).join(); // postgres://… works too
const events = new EventEmitter();
const owners = new Map<string, string>();

function startInstance(name: string) {
  const q = connect(address);
  const stream = async (tenant: string, { signal }: Lock) => {
    owners.set(tenant, name); // here you would open the tenant's connection
    events.emit("moved");
    await once(signal, "abort");
    owners.delete(tenant);
  };
  void q.share("streams", { prefix: "tenants/" }, stream, { settleMs: 100 });
  void q.schedules("sync").run(({ key }) => events.emit("synced", key));
  return q;
}

async function untilShares(expected: string) {
  const sizes = () => Array.from(Map.groupBy(owners.values(), String).values(), ({ length }) => length).join(" + ");
  while (sizes() !== expected) await once(events, "moved");
  console.log(`connections: ${sizes()}`);
}

// Any process can add a tenant, for example the one that serves the sign-up form.
const admin = connect(address);
const syncs = admin.schedules("sync");
for (const tenant of ["ada", "bob", "cy", "di", "eve", "fay"]) {
  await admin.put(`tenants/${tenant}`, "");
  await syncs.set(tenant, { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" });
}

const [first, second, third] = [startInstance("web-1"), startInstance("web-2"), startInstance("web-3")];
await untilShares("2 + 2 + 2");

await first.close(); // as at SIGTERM
await untilShares("3 + 3");

const [[tenant]] = await Promise.all([once(events, "synced"), syncs.trigger("cy")]);
console.log(`${tenant} has pressed "Sync now", and was synced`);

await Promise.all([second.close(), third.close(), admin.close()]);
await cluster.close();

// Prints:
// connections: 2 + 2 + 2
// connections: 3 + 3
// cy has pressed "Sync now", and was synced
