/** Everything that the lab's commands simulate: the protocols, and the services, which are loaded on demand. */

import type { Subject } from "@quorate/lab";
import { catalogue, subjectNamed } from "@quorate/specs";

const SERVICES = new Map<string, () => Promise<{ readonly subject: Subject }>>([
  ["transactions", () => import("@quorate/transactions/simulation")],
  ["zookeeper", () => import("@quorate/zookeeper/simulation")],
  ["etcd", () => import("@quorate/etcd/simulation")],
  ["documents", () => import("@quorate/documents/simulation")],
  ["document-hooks", () => import("@quorate/documents/simulation/hooks")],
]);

export const SUBJECT_NAMES: readonly string[] = [
  ...catalogue.map(({ name }) => name),
  ...SERVICES.keys(),
];

/** Loads the protocol or service to simulate. Resolves to `undefined` if the name is unknown. */
export async function loadSubject(name: string): Promise<Subject | undefined> {
  return subjectNamed(name) ?? (await SERVICES.get(name)?.())?.subject;
}
