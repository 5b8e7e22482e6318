import type { Service } from "@quorate/service";

import { type DocumentsSettings, settings } from "./settings.ts";

/** Shared documents for editors that use Yjs. */
export const documents: Service<DocumentsSettings> = {
  name: "documents",
  // The next id is that of the exchange of awareness states.
  groupId: 40,
  groupCount: 2,
  engines: ["raft", "paxos", "zab"],
  // Clients use the HTTP port of the node.
  ports: [],
  settings,
  hasThread: true,
  accessSettings: ["documentsKeyFile", "documentsJwksUrl", "documentsAuthenticateUrl"],
  load: () => import("./prepare.ts"),
};
