import type { Service } from "@quorate/service";

import { type SerfSettings, settings } from "./settings.ts";

/** Membership by gossip, compatible with Serf. */
export const serf: Service<SerfSettings> = {
  name: "serf",
  groupId: 0,
  isDefault: true,
  engines: [],
  ports: [
    { name: "serf", offset: 5, description: "gossip, UDP and TCP" },
    { name: "serf-rpc", offset: 6, description: "clients of serf" },
  ],
  settings,
  missingForExposure: ({ gossipKeyFile }) =>
    gossipKeyFile === "" ? "--gossip-key-file (or --services without serf)" : "",
  load: () => import("./prepare.ts"),
};
