import type { LogSettings } from "@quorate/host";

/**
 * Allows only two messages in flight from the leader to each member, in order to batch requests. Clients write at all
 * servers, so their requests reach the leader one by one. While two messages are in flight, the leader collects new
 * requests. It then sends them in one message, which needs only one disk write.
 *
 * The cost is that between distant servers a request may wait for half a round trip.
 */
export const LOG_SETTINGS: LogSettings = { inflightMessages: 2 };
