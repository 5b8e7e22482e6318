/**
 * Creates the services' state machines for tools such as restore and recover, which read data while no service is
 * running.
 */

import type { GroupKind } from "@quorate/host";

import { catalogue, load } from "../catalogue.ts";

/** Returns a lookup function that maps a group's id to its name and an empty state machine. */
export async function groupKinds(dataDir?: string): Promise<(id: number) => GroupKind | undefined> {
  const services = catalogue.filter(({ engines }) => engines.length > 0);
  const modules = await Promise.all(services.map(load));
  return (id) => {
    const at = services.findIndex(({ groupId, groupCount = 1 }) => id >= groupId && id < groupId + groupCount);
    if (at < 0) return undefined;
    const { name, groupId } = services[at]!;
    const machine = modules[at]!.machine?.(id - groupId, dataDir);
    return machine && { name, machine };
  };
}
