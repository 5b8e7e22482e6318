/**
 * Keeps a node from starting beside an Ethereum chain that it would not serve.
 *
 * In the first release, a chain's nodes could be the members of a cluster, and share their directories with other
 * services. Now each has a directory of its own, and `quorate chain move` takes a chain there. It leaves these traces:
 *
 *     OLD/ethereum.moved/      The chain's store as it was, which no node reads. Its file MOVED_TO names NEW.
 *     NEW/moving-chain-ID/     The new content, until it is complete. ID is that of the old directory.
 */

import fs from "node:fs";
import path from "node:path";

import { nameOf } from "@quorate/consensus/admission";
import { chainDirectory, holdsChain } from "@quorate/ethereum/service";
import { readAdmissionState } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

import { readSavedCluster } from "../members/saved-cluster.ts";

export const MOVED_TO = "MOVED_TO";
export const STAGE_PREFIX = "moving-chain-";

export function movedDirectory(dataDir: string): string {
  return `${chainDirectory(dataDir)}.moved`;
}

/** Returns the data directory to which this one's chain was moved, if it was. */
export function movedTo(dataDir: string): string | undefined {
  const file = path.join(movedDirectory(dataDir), MOVED_TO);
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined;
}

/** Whether a move into this directory was interrupted. The file `FORMAT` arrives last. */
export function isMovingInto(dataDir: string): boolean {
  if (fs.existsSync(path.join(dataDir, "FORMAT"))) return false;
  return fs.globSync(`${STAGE_PREFIX}*`, { cwd: dataDir }).length > 0;
}

/** Returns the names of the nodes that founded a directory's cluster, or that will found it after a restore. */
export function foundersOf(dataDir: string): readonly string[] {
  return readAdmissionState(dataDir)?.cluster?.founders ?? readSavedCluster(dataDir)?.founders ?? [];
}

/** If a directory has a chain but also belongs to a cluster, returns what the operator must do, and otherwise "". */
export function adviceToMove(dataDir: string): string {
  if (!holdsChain(dataDir)) return "";
  const saved = readSavedCluster(dataDir);
  const seen = readAdmissionState(dataDir)?.lastSeen.map(({ diskId }) => nameOf(diskId)) ?? [];
  const members = new Set([...foundersOf(dataDir), ...seen, ...(saved?.members.map(({ name }) => name) ?? [])]);
  if (members.size <= 1 && saved?.services.every((name) => name === "ethereum") !== false) return "";
  return (
    `${dataDir} belongs to a cluster and has an Ethereum chain, but a chain's node needs a directory of its own. ` +
    `Stop all nodes of the chain, and at each run ${moveCommand(dataDir)}`
  );
}

/**
 * Checks that a node would serve the chain in its directory, and that it would not begin one in place of a moved chain.
 * @param isChainNode - Whether the node is to run a chain with validators, and nothing else.
 * @throws ServerError
 */
export function checkChainPlace(dataDir: string, services: readonly string[], isChainNode: boolean): void {
  const reason = faultOf(dataDir, services, isChainNode);
  if (reason !== "") throw new ServerError({ code: "settings", reason });
}

function faultOf(dataDir: string, services: readonly string[], isChainNode: boolean): string {
  if (isMovingInto(dataDir)) return `quorate chain move has not finished in ${dataDir}: run it again`;
  const target = movedTo(dataDir);
  if (target !== undefined && services.includes("ethereum")) {
    return `the Ethereum chain of ${dataDir} was moved to ${target}: give the chain's node that --data-dir, and leave ethereum out of --services here`;
  }
  const advice = adviceToMove(dataDir);
  if (advice !== "" || isChainNode || !holdsChain(dataDir)) return advice;
  return (
    `${dataDir} has an Ethereum chain, which this node would not serve: start it with only --services ethereum and the chain's --validators, or choose another --data-dir. ` +
    `If the chain ran without --validators or beside other services, first run ${moveCommand(dataDir)}`
  );
}

function moveCommand(dataDir: string): string {
  return `quorate chain move --data-dir ${dataDir} --to NEW_DIRECTORY`;
}
