/** Everything that the lab's commands simulate: the protocols, the services, and users' modules. */

import { ownSubject, type Subject } from "@quorate/lab";
import { catalogue, subjectNamed } from "@quorate/specs";

import { isModule, loadModule } from "./modules.ts";

const SERVICES = new Map<string, () => Promise<{ readonly subject: Subject }>>([
  ["transactions", () => import("@quorate/transactions/simulation")],
  ["zookeeper", () => import("@quorate/zookeeper/simulation")],
  ["etcd", () => import("@quorate/etcd/simulation")],
  ["documents", () => import("@quorate/documents/simulation")],
  ["document-hooks", () => import("@quorate/documents/simulation/hooks")],
]);

export const SUBJECT_NAMES: readonly string[] = [...catalogue.map(({ name }) => name), ...SERVICES.keys()];

/** Loads the protocol, service or module to simulate. Resolves to `undefined` if the name is unknown. */
export async function loadSubject(name: string): Promise<Subject | undefined> {
  if (isModule(name)) {
    const loaded = await loadModule(name);
    return ownSubject(loaded.name, loaded.definition);
  }
  return subjectNamed(name) ?? (await SERVICES.get(name)?.())?.subject;
}
