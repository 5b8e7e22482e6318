/**
 * Settings that stay with the data (`kept-settings.json`), since a start without them would expose or misplace it. A
 * node saves them when it starts. A node that joins gets them from a member, and a restored one from the backup.
 */

import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import * as v from "valibot";

import { ServerError } from "../errors.ts";
import { readJsonFile, writeJsonFile } from "../json-file.ts";
import { rowsOf, type TransactionsSettings } from "../services/catalogue.ts";
import { kebab } from "./table.ts";

export interface KeptSettings {
  /** The key spaces of transactions. The position of a name selects the group with its data. */
  readonly keyspaces: readonly string[];
  /** Flags with files that restrict the clients of a service. */
  readonly accessFlags: readonly string[];
}

export const NOTHING_KEPT: KeptSettings = { keyspaces: [], accessFlags: [] };

interface ServiceSettings {
  readonly services: readonly string[];
  readonly ofService: ReadonlyMap<string, object>;
  readonly kept: KeptSettings;
}

const FILE = "kept-settings.json";
const schema = v.object({ keyspaces: v.array(v.string()), accessFlags: v.array(v.string()) });

export function keptFile(dataDir: string): string {
  return path.join(dataDir, FILE);
}

/** @throws ServerError if the file is damaged. */
export function readKept(dataDir: string): KeptSettings {
  const remedy = "remove it and start the node with the settings of the other members";
  return readJsonFile(keptFile(dataDir), schema, remedy) ?? NOTHING_KEPT;
}

/** Writes the file durably, if they have changed. The directory must exist. */
export function saveKept(dataDir: string, kept: KeptSettings): void {
  if (!isDeepStrictEqual(kept, readKept(dataDir))) writeJsonFile(keptFile(dataDir), kept);
}

/**
 * Merges the settings of a node with the kept ones. Its own may append key spaces and add access flags.
 *
 * @param source - Of `kept`, for messages.
 * @throws ServerError if they contradict each other.
 */
export function withKept<S extends ServiceSettings>(
  settings: S,
  kept: KeptSettings,
  source: string,
): S {
  const accessFlags = accessFlagsOf(settings, kept, source);
  // These are the values of the table of that service.
  const own = settings.ofService.get("transactions") as TransactionsSettings;
  // Without that service the node's own key spaces get no data.
  const hasOwn = settings.services.includes("transactions") && own.keyspaces.length > 0;
  const keyspaces = hasOwn ? own.keyspaces : kept.keyspaces;
  if (kept.keyspaces.some((name, index) => keyspaces[index] !== name)) {
    const reason = `--keyspaces is ${keyspaces.join(",")}, but must begin with those of ${source}: ${kept.keyspaces.join(",")}`;
    throw new ServerError({ code: "settings", reason });
  }
  return {
    ...settings,
    ofService: new Map(settings.ofService).set("transactions", { ...own, keyspaces }),
    kept: { keyspaces, accessFlags },
  };
}

/** The kept flags and those of the node. @throws ServerError if a service of the node lacks its kept flag. */
function accessFlagsOf(
  { services, ofService }: ServiceSettings,
  kept: KeptSettings,
  source: string,
): readonly string[] {
  const flags = new Set(kept.accessFlags);
  for (const { name, accessSetting } of rowsOf(services)) {
    if (accessSetting === undefined) continue;
    const flag = `--${kebab(accessSetting)}`;
    if (Reflect.get(ofService.get(name)!, accessSetting) !== "") flags.add(flag);
    else if (flags.has(flag)) {
      const remedy = `give it, or open ${name} to every client by removing the flag from ${FILE} on each member`;
      const reason = `${flag} is missing, and ${source} requires it: ${remedy}`;
      throw new ServerError({ code: "settings", reason });
    }
  }
  return [...flags];
}
