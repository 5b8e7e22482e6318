/** Everything that the lab's commands simulate: the protocols, the services, and users' modules. */

import { customSubject, type Subject } from "@quorate/lab";

import { isModule, loadModule } from "./modules.ts";

const SERVICES = new Map<string, () => Promise<{ readonly subject: Subject }>>([
  ["transactions", () => import("@quorate/transactions/simulation")],
  ["zookeeper", () => import("@quorate/zookeeper/simulation")],
  ["etcd", () => import("@quorate/etcd/simulation")],
  ["documents", () => import("@quorate/documents/simulation")],
  ["document-hooks", () => import("@quorate/documents/simulation/hooks")],
  ["document-table", () => import("@quorate/documents/simulation/table")],
]);

/** Lists the names of the protocols and services. */
export async function subjectNames(): Promise<readonly string[]> {
  const { catalogue } = await import("@quorate/subjects");
  return [...catalogue.map(({ name }) => name), ...SERVICES.keys()];
}

/** Loads the protocol, service or module to simulate. Resolves to `undefined` if the name is unknown. */
export async function loadSubject(name: string): Promise<Subject | undefined> {
  if (isModule(name)) {
    const loaded = await loadModule(name);
    return customSubject(loaded.name, loaded.definition);
  }
  // Each worker thread calls this function, so it loads the built-in protocols only if one of them is wanted.
  const service = await SERVICES.get(name)?.();
  return service?.subject ?? (await import("@quorate/subjects")).subjectNamed(name);
}
