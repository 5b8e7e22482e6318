/** Collects the settings that a node sends in its handshake, so that its peers can compare them with their own. */

import { createHash } from "node:crypto";

import type { SharedSetting } from "@quorate/host";
import type { Setting } from "@quorate/service/settings";

import { servicesNamed } from "../catalogue.ts";
import type { CompleteSettings } from "./node-settings.ts";
import { kebab } from "./table.ts";

/** Values longer than this are replaced by a hash, because all settings must fit into one handshake. */
const VALUE_LENGTH = 64;

/** The node-level settings that restrict which clients may connect. */
type AccessSettings = Pick<CompleteSettings, "clientTls" | "trustedCaFile" | "clientCrlFile" | "operators">;

export function sharedSettings(
  settings: Pick<CompleteSettings, "services" | "serviceSettings" | "compared"> & Partial<AccessSettings>,
): readonly SharedSetting[] {
  const { services, serviceSettings, compared = [] } = settings;
  const shared = [...compared, ...accessOf(settings)].map(({ name, value, isFixed }) => {
    return { name, value: shortened(value), isFixed };
  });
  for (const service of servicesNamed(services)) {
    const values = serviceSettings.get(service.name)!;
    const fixed = service.fixedSettings?.(values) ?? {};
    for (const [name, value] of Object.entries(fixed)) {
      shared.push({ name, value: shortened(value), isFixed: true });
    }
    for (const [key, setting] of Object.entries<Setting<unknown>>({ ...service.settings })) {
      const isCompared = service.accessSettings?.includes(key) ? "presence" : setting.isCompared;
      if (!isCompared) continue;
      const given = String(Reflect.get(values, key));
      const value = isCompared === "presence" && given !== "" ? "set" : shortened(given);
      shared.push({ name: `--${kebab(key)}`, value, isFixed: false });
    }
  }
  return shared;
}

/**
 * Lists this node's access restrictions, for comparison with the other members'. A member with weaker restrictions
 * would admit clients that the others reject. File paths may differ between members, so for a path the list only says
 * whether it is set.
 */
function accessOf(settings: Partial<AccessSettings>): readonly SharedSetting[] {
  const { clientTls, trustedCaFile, clientCrlFile, operators = [] } = settings;
  const presence = (value: unknown): string => (value ? "set" : "");
  return Object.entries({
    "--cert-file": presence(clientTls),
    "--client-cert-auth": presence(clientTls?.requireClientCertificate),
    "--trusted-ca-file": presence(trustedCaFile),
    "--client-crl-file": presence(clientCrlFile),
    "--operators": operators.toSorted().join(),
  }).map(([name, value]) => ({ name, value, isFixed: false }));
}

function shortened(value: string): string {
  if (value === "") return "not set";
  if (value.length <= VALUE_LENGTH) return value;
  return `sha256:${createHash("sha256").update(value).digest("hex").slice(0, 16)}`;
}
