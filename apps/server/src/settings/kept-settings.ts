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

const schema = v.object({ keyspaces: v.array(v.string()), accessFlags: v.array(v.string()) });

export function keptFile(dataDir: string): string {
  return path.join(dataDir, "kept-settings.json");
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
  const refusal = (reason: string) => new ServerError({ code: "settings", reason });
  const accessFlags = new Set(kept.accessFlags);
  for (const { name, accessSetting } of rowsOf(settings.services)) {
    if (accessSetting === undefined) continue;
    const flag = `--${kebab(accessSetting)}`;
    if (Reflect.get(settings.ofService.get(name)!, accessSetting) !== "") accessFlags.add(flag);
    else if (accessFlags.has(flag)) {
      throw refusal(`${flag} is missing, and ${source} requires it: ${name} would be open to all`);
    }
  }
  // Without that service the node's own key spaces get no data.
  if (!settings.services.includes("transactions")) {
    return { ...settings, kept: { keyspaces: kept.keyspaces, accessFlags: [...accessFlags] } };
  }
  // These are the values of the table of that service.
  const own = settings.ofService.get("transactions") as TransactionsSettings;
  const keyspaces = own.keyspaces.length === 0 ? kept.keyspaces : own.keyspaces;
  if (kept.keyspaces.some((name, index) => keyspaces[index] !== name)) {
    throw refusal(
      `--keyspaces is ${keyspaces.join(",")}, but must begin with those of ${source}: ${kept.keyspaces.join(",")}`,
    );
  }
  return {
    ...settings,
    ofService: new Map(settings.ofService).set("transactions", { ...own, keyspaces }),
    kept: { keyspaces, accessFlags: [...accessFlags] },
  };
}
