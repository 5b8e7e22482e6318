/**
 * Finds the chain of `quorate up` where the first release kept it: in the directories of a cluster's nodes, beside the
 * folder in which a chain's nodes now have theirs.
 */

import fs from "node:fs";
import path from "node:path";

import { ethereum, holdsChain, loadStoppedChain } from "@quorate/ethereum/service";
import { ServerError } from "@quorate/service/settings";
import { DataDirectory } from "@quorate/storage";

import { resolveSettings, type Sources } from "../settings/resolve.ts";
import { foundersOf, isMovingInto, movedTo } from "./chain-place.ts";
import { moveChain } from "./move-chain.ts";

export interface LocalMove {
  /** The folder with the directories of the cluster's nodes. */
  readonly from: string;
  /** The folder with the directories of the chain's nodes. */
  readonly to: string;
  /** The names of the chain's nodes. */
  readonly names: readonly string[];
  readonly sources: Sources;
}

/**
 * Moves such a chain to its present place. Resolves to a notice for the user, or to "" if there is no such chain.
 * @throws ServerError or ForeignChain if the settings describe another chain. Nothing has been moved then.
 */
export async function moveLocalChain({ from, to, names, sources }: LocalMove): Promise<string> {
  const found = nodesWithChain(from);
  if (found.some((name) => holdsChain(path.join(to, name)))) {
    return `${to} has the chain that runs now, but ${from} also has an earlier one. To run that one instead, rename ${to}`;
  }
  // Until its first start has written the key files, only a restored chain's store says how many nodes it has.
  const restored = fs.existsSync(path.join(to, "n1.validator")) ? [] : nodesWithChain(to);
  const unchecked = restored.map((name) => path.join(to, name)).filter((dataDir) => !isMovingInto(dataDir));
  for (const dataDir of [...found.map((name) => path.join(from, name)), ...unchecked]) {
    const { length } = foundersOf(dataDir);
    // A backup that was restored without `--cluster` has one founder, however many its chain had.
    if (length > 1 && length !== names.length) {
      refuse(
        `${path.dirname(dataDir)} has a chain of ${length} nodes: use --nodes ${length}, or choose another --data-dir`,
      );
    }
    const pid = await DataDirectory.userOf(dataDir);
    if (pid !== undefined) refuse(`the chain in ${dataDir} is in use by process ${pid}: stop that first`);
    const { checkLocalChain } = await loadStoppedChain();
    await checkLocalChain(dataDir, resolveSettings(ethereum.settings, sources).values, names);
  }
  const moved = names.filter((name) => {
    const [dataDir, target] = [path.join(from, name), path.join(to, name)];
    return found.includes(name) || (movedTo(dataDir) === target && isMovingInto(target));
  });
  if (found.length > 0 && !names.some((name) => moved.includes(name) || holdsChain(path.join(to, name)))) {
    refuse(`only ${found.join(" and ")} in ${from} still has the chain: run quorate chain move, and use quorate serve`);
  }
  for (const name of moved) await moveChain(path.join(from, name), path.join(to, name));
  return moved.length === 0 ? "" : `the chain of an earlier release was moved from ${from} to ${to}`;
}

/** @throws ServerError if the nodes in a folder have a chain, which a cluster would leave unserved. */
export function refuseLocalChain(folder: string): void {
  if (nodesWithChain(folder).length === 0) return;
  refuse(
    `the nodes in ${folder} have an Ethereum chain, which now needs nodes of its own. Run quorate up once with only --services ethereum ` +
      "and the chain's other flags, which moves the chain. Then start the other services without ethereum. " +
      "To keep the chain elsewhere, run quorate chain move for each node instead",
  );
}

function nodesWithChain(folder: string): readonly string[] {
  const names = fs.existsSync(folder) ? fs.readdirSync(folder) : [];
  return names.filter((name) => /^n\d$/.test(name) && holdsChain(path.join(folder, name)));
}

function refuse(reason: string): never {
  throw new ServerError({ code: "settings", reason });
}
