import type { Service } from "@quorate/service";

import { type ChubbySettings, settings } from "./settings.ts";

/** A lock service with small files, modelled on Google's Chubby. */
export const chubby: Service<ChubbySettings> = {
  name: "chubby",
  groupId: 3,
  engines: ["paxos", "raft", "zab"],
  ports: [{ name: "dns", offset: 9, description: "DNS lookups of names in the lock service (UDP)" }],
  settings,
  accessSettings: ["chubbyTokensFile"],
  load: () => import("./prepare.ts"),
};
