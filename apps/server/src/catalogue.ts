/** Looks up and loads the services that `services.ts` lists. */

import type { EngineName } from "@quorate/consensus";
import type { Service, ServiceModule } from "@quorate/service";
import { packageFault } from "@quorate/net/optional-packages";
import { ServerError } from "@quorate/service/settings";

import * as listed from "./services.ts";

// The cast is safe because each service's functions are only called with that service's own settings.
const all = Object.values(listed) as readonly unknown[] as readonly Service[];

/** All services, in the order in which they start, which is by `groupId`. */
export const catalogue: readonly Service[] = all.toSorted((a, b) => a.groupId - b.groupId);

/** Services that a node runs by default. */
export const DEFAULT_SERVICES: readonly string[] = catalogue
  .filter(({ isDefault }) => isDefault)
  .map(({ name }) => name);

/**
 * Imports the module that implements a service.
 * @throws ServerError if the service's optional packages are missing, or have versions that do not work.
 */
export async function load(service: Service): Promise<ServiceModule> {
  const fault = packageFault(service.packages ?? []);
  if (fault === undefined) return service.load();
  throw new ServerError({ code: "settings", reason: `${service.name} needs other packages: ${fault}` });
}

/** The services with these names, in the order of the catalogue. */
export function servicesNamed(names: readonly string[]): readonly Service[] {
  return catalogue.filter(({ name }) => names.includes(name));
}

/** The service that stores its data under this id, if there is one. */
export function serviceOfGroup(id: number): Service | undefined {
  return catalogue.find(({ groupId, groupCount = 1 }) => id >= groupId && id < groupId + groupCount);
}

/** Whether one of these services has a replicated log, which needs a majority of the nodes. */
export function needMajority(names: readonly string[]): boolean {
  return servicesNamed(names).some(({ engines }) => engines.length > 0);
}

/** Returns the consensus protocol that replicates a service, or "" if the service is not replicated. */
export function engineOf({ name, engines }: Service, chosen: ReadonlyMap<string, EngineName>): EngineName | "" {
  return chosen.get(name) ?? engines[0] ?? "";
}

/** Lists the service names for a message to the user, such as `etcd, chubby`. */
export function serviceChoices(): string {
  return catalogue.map(({ name }) => name).join(", ");
}

/** Lists the protocols of each service for a message to the user, such as `etcd on raft or paxos`. */
export function engineChoices(): string {
  return catalogue
    .filter(({ engines }) => engines.length > 0)
    .map(({ name, engines }) => `${name} on ${engines.join(" or ")}`)
    .join(", ");
}

/**
 * Validates a list of service names. The name `all` selects every service. Returns undefined if the list is empty or
 * has an unknown or repeated name.
 */
export function parseServices(names: readonly unknown[]): readonly string[] | undefined {
  if (names.length === 1 && names[0] === "all") return catalogue.map(({ name }) => name);
  const known = names.filter((name) => catalogue.some((service) => service.name === name));
  const isValid = known.length === names.length && new Set(names).size === names.length;
  // The cast is safe because every name was found in the catalogue.
  return isValid && names.length > 0 ? (known as readonly string[]) : undefined;
}

/**
 * Parses a list such as `etcd=raft,…`. Returns undefined for an unknown service or protocol, or if a service is listed
 * twice.
 */
export function parseEngines(text: string): ReadonlyMap<string, EngineName> | undefined {
  const engines = new Map<string, EngineName>();
  for (const part of text.split(",")) {
    const [name = "", asked = "", ...rest] = part.split("=").map((each) => each.trim());
    const service = catalogue.find((each) => each.name === name);
    const engine = service?.engines.find((each) => each === asked);
    if (engine === undefined || rest.length > 0 || engines.has(name)) return undefined;
    engines.set(name, engine);
  }
  return engines;
}
