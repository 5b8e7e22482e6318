import type { Service } from "@quorate/service";

import { type DocumentsSettings, settings } from "./settings.ts";

/** Shared documents for editors that use Yjs. */
export const documents: Service<DocumentsSettings> = {
  name: "documents",
  // The service uses two ids: this one for the store, and the next for the exchange of awareness states.
  groupId: 40,
  groupCount: 2,
  engines: ["raft", "paxos", "zab"],
  // The service has no port of its own, because clients use the node's HTTP port.
  ports: [],
  settings,
  hasThread: true,
  accessSettings: ["documentsKeyFile", "documentsJwksUrl", "documentsAuthenticateUrl"],
  load: () => import("./prepare.ts"),
};
