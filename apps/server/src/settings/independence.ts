/**
 * An independent node belongs to no cluster, because its service finds other nodes by itself and does not trust them,
 * as a blockchain does. The members of a cluster must trust each other, so everything that would make such a node a
 * member is refused.
 */

import { ethereum, lacksValidators, loadLocalChain } from "@quorate/ethereum/service";
import { type Address, freePort } from "@quorate/net";
import { type Operation, refused } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

import { servicesNamed } from "../catalogue.ts";
import type { SavedCluster } from "../members/saved-cluster.ts";
import { portIn } from "../ports.ts";
import { type Resolved, resolveSettings, type Sources } from "./resolve.ts";
import { type NodeSettings, portTable } from "./table.ts";

const MEMBER_SETTINGS = [
  "cluster",
  "join",
  "joinAs",
  "rejoin",
  "peerCertFile",
  "peerKeyFile",
  "peerTrustedCaFile",
  "peerCrlFile",
] as const;

/** If one of these services makes its node independent, returns its description of such a node. */
export function independenceOf(services: readonly string[], sources: Sources): string | undefined {
  return servicesNamed(services)
    .map((service) => service.independence?.(resolveSettings(service.settings, sources).values))
    .find((description) => description !== undefined);
}

/** Whether a node runs nothing but a chain whose validators its settings name. */
export function isChainNode(services: readonly string[], sources: Sources): boolean {
  if (services.join() !== "ethereum" || independenceOf(services, sources) === undefined) return false;
  return !isLocalChain(services, sources, 1);
}

/** Whether this many nodes on one machine are to be the validators of a chain, instead of a cluster. */
export function isLocalChain(services: readonly string[], sources: Sources, nodes: number): boolean {
  return services.join() === "ethereum" && lacksValidators(resolveSettings(ethereum.settings, sources).values, nodes);
}

/**
 * Sets up such a chain in a directory, or finds it there. Resolves to the further settings of each node, by its name.
 * @param portBases - Each node's `--port-base`, by its name.
 * @throws ServerError
 */
export async function localChainSettings(
  directory: string,
  portBases: ReadonlyMap<string, number>,
): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>> {
  const [host, peers] = ["127.0.0.1", new Map<string, Address>()];
  for (const [name, base] of portBases) {
    peers.set(name, { host, port: portIn(base, ethereum.ports[1]!) || (await freePort(host)) });
  }
  return (await loadLocalChain())(directory, peers);
}

/** @throws ServerError if an independent node has other services, or a setting or a directory of a cluster's member. */
export function checkIndependent(
  independence: string,
  { values, given, sourceOf }: Resolved<NodeSettings>,
  sources: Sources,
  saved: SavedCluster | undefined,
): void {
  const refuse = (remedy: string): never => {
    throw new ServerError({ code: "settings", reason: `${independence} belongs to no cluster: ${remedy}` });
  };
  const others = values.services.filter((name) => independenceOf([name], sources) === undefined);
  if (others.length > 0)
    refuse(`remove ${others.join(", ")} from ${sourceOf("services")}, and use other nodes for that`);
  const ports = resolveSettings(portTable, sources);
  const setting = MEMBER_SETTINGS.find((name) => given(name));
  const source = setting === undefined ? ports.given("peerPort") && ports.sourceOf("peerPort") : sourceOf(setting);
  if (source !== false) refuse(`remove ${source}, and list the other nodes in --peers`);
  if (saved !== undefined && saved.members.length > 1) {
    refuse(
      `${values.dataDir} is the directory of a member. Choose another --data-dir, or restore the backup without --cluster`,
    );
  }
}

/** Replaces the operations that change a cluster's members by ones that say why an independent node has none. */
export function refusedChanges(changes: readonly Operation[], independence: string): readonly Operation[] {
  return changes.map(({ path }) => ({ path, run: async () => refused(409, "independent", noMembers(independence)) }));
}

/** Tells an operator why `quorate members` does not apply to an independent node. */
export function noMembers(independence: string): string {
  return `${independence} belongs to no cluster, so it has no members: see quorate chain validators, quorate chain vote and --peers`;
}
