/** The settings of a node that its peers compare with theirs. */

import { createHash } from "node:crypto";

import type { SharedSetting } from "@quorate/host";
import type { Setting } from "@quorate/service/settings";

import { servicesNamed } from "../catalogue.ts";
import type { CompleteSettings } from "./node-settings.ts";
import { kebab } from "./table.ts";

/** Longer values are replaced by a hash, since all must fit into a handshake. */
const VALUE_LENGTH = 64;

export function sharedSettings({
  services,
  ofService,
  founders,
  compared = [],
}: Pick<
  CompleteSettings,
  "services" | "ofService" | "founders" | "compared"
>): readonly SharedSetting[] {
  const shared = compared.map((setting) => ({ ...setting, value: shortened(setting.value) }));
  for (const service of servicesNamed(services)) {
    const values = ofService.get(service.name)!;
    const fixed = service.fixedSettings?.(values, founders.length) ?? {};
    for (const [name, value] of Object.entries(fixed)) {
      shared.push({ name, value: shortened(value), isFixed: true });
    }
    for (const [key, { isCompared }] of Object.entries<Setting<unknown>>({ ...service.settings })) {
      if (!isCompared) continue;
      const given = String(Reflect.get(values, key));
      const value = isCompared === "presence" && given !== "" ? "set" : shortened(given);
      shared.push({ name: `--${kebab(key)}`, value, isFixed: false });
    }
  }
  return shared;
}

function shortened(value: string): string {
  if (value === "") return "not set";
  if (value.length <= VALUE_LENGTH) return value;
  return `sha256:${createHash("sha256").update(value).digest("hex").slice(0, 16)}`;
}
