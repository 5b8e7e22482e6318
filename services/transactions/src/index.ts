export { Ledger } from "@quorate/commit/ledger";
export { openParticipant } from "./participants/open.ts";
export { TransactionServer, type TransactionServerOptions } from "./server.ts";
