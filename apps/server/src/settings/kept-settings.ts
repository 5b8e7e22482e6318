/**
 * Some settings are stored with the data, in `kept-settings.json`, because it is dangerous to forget them at a restart.
 * Without its access flags, a node would expose its data.
 *
 * A node saves these settings when it starts. A joining node gets them from a member, and a restored node gets them
 * from the backup.
 */

import path from "node:path";
import { isDeepStrictEqual } from "node:util";

import { ServerError } from "@quorate/service/settings";
import * as v from "valibot";

import { servicesNamed } from "../catalogue.ts";
import { JsonFile } from "../json-file.ts";
import { kebab } from "./table.ts";

export interface KeptSettings {
  /** The flags that restrict clients' access to a service. */
  readonly accessFlags: readonly string[];
}

export const NOTHING_KEPT: KeptSettings = { accessFlags: [] };

const CHUBBY_TOKENS = "--chubby-tokens-file";
/**
 * Stands among the access flags of a cluster whose tokens shut anonymous clients out of Chubby by default. A cluster
 * that got its tokens under an earlier release lacks it, and goes on admitting them.
 */
const CHUBBY_CLOSED = "--chubby-anonymous";

interface ServiceSettings {
  readonly services: readonly string[];
  readonly serviceSettings: ReadonlyMap<string, object>;
  readonly kept: KeptSettings;
}

export const KEPT_FILE: JsonFile<KeptSettings> = new JsonFile(
  "kept-settings.json",
  // The files of earlier builds have further lists, which their checksum covers.
  v.looseObject({ accessFlags: v.array(v.string()) }),
);

export function keptFile(dataDir: string): string {
  return path.join(dataDir, KEPT_FILE.name);
}

/**
 * Reads `kept-settings.json`, the settings that are stored with a node's data. Returns empty settings if the file does
 * not exist.
 * @throws ServerError if the file is damaged.
 */
export function readKept(dataDir: string): KeptSettings {
  const remedy = "remove it and start the node with the settings of the other members";
  return KEPT_FILE.read(dataDir, remedy) ?? NOTHING_KEPT;
}

/** Writes `kept-settings.json` durably, unless it already has this content. The directory must exist. */
export function saveKept(dataDir: string, kept: KeptSettings): void {
  if (!isDeepStrictEqual(kept, readKept(dataDir))) KEPT_FILE.write(dataDir, kept);
}

/**
 * Merges a node's current settings with `kept`, the settings that were stored with the data. The current settings may
 * add access flags, but may not remove any.
 * @param source - Where `kept` came from, for error messages.
 * @throws ServerError if the two contradict each other.
 */
export function withKept<S extends ServiceSettings>(settings: S, kept: KeptSettings, source: string): S {
  const accessFlags = accessFlagsOf(settings, kept, source);
  if (!accessFlags.includes(CHUBBY_TOKENS) || accessFlags.includes(CHUBBY_CLOSED)) {
    return { ...settings, kept: { accessFlags } };
  }
  const chubby = settings.serviceSettings.get("chubby")!;
  if (!keepsChubbyOpen(kept) || Reflect.get(chubby, "chubbyAnonymous") === "refuse") {
    return { ...settings, kept: { accessFlags: [...accessFlags, CHUBBY_CLOSED] } };
  }
  const serviceSettings = new Map(settings.serviceSettings).set("chubby", { ...chubby, chubbyAnonymous: "allow" });
  return { ...settings, serviceSettings, kept: { accessFlags } };
}

/** Whether the cluster got its file of Chubby tokens under a release that also admitted clients without a token. */
export function keepsChubbyOpen({ accessFlags }: KeptSettings): boolean {
  return accessFlags.includes(CHUBBY_TOKENS) && !accessFlags.includes(CHUBBY_CLOSED);
}

/**
 * Returns all flags that restrict clients' access: those stored with the data, and those in the node's current
 * settings.
 * @throws ServerError if a kept flag is missing for a service that the node runs.
 */
function accessFlagsOf(
  { services, serviceSettings }: ServiceSettings,
  kept: KeptSettings,
  source: string,
): readonly string[] {
  const flags = new Set(kept.accessFlags);
  const all = servicesNamed(services).flatMap(({ name, accessSettings = [] }) => {
    return accessSettings.map((setting) => ({ name, setting }));
  });
  for (const { name, setting } of all) {
    const flag = `--${kebab(setting)}`;
    if (Reflect.get(serviceSettings.get(name)!, setting) !== "") flags.add(flag);
    else if (flags.has(flag)) {
      const remedy = `give it, or open ${name} to every client by removing the flag and the checksum from ${KEPT_FILE.name} on each member`;
      const reason = `${flag} is missing, and ${source} requires it: ${remedy}`;
      throw new ServerError({ code: "settings", reason });
    }
  }
  return [...flags];
}
