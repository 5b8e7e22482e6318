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
}: Pick<CompleteSettings, "services" | "ofService" | "founders">): readonly SharedSetting[] {
  return servicesNamed(services).flatMap((service) => {
    const values = ofService.get(service.name)!;
    const fixed = Object.entries(service.fixedSettings?.(values, founders.length) ?? {});
    const compared = Object.entries<Setting<unknown>>({ ...service.settings })
      .filter(([, { isCompared }]) => isCompared)
      .map(([key]) => [`--${kebab(key)}`, String(Reflect.get(values, key))] as const);
    return [
      ...fixed.map(([name, value]) => ({ name, value: shortened(value), isFixed: true })),
      ...compared.map(([name, value]) => ({ name, value: shortened(value), isFixed: false })),
    ];
  });
}

function shortened(value: string): string {
  if (value === "") return "not set";
  if (value.length <= VALUE_LENGTH) return value;
  return `sha256:${createHash("sha256").update(value).digest("hex").slice(0, 16)}`;
}
