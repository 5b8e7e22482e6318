import type { LogSettings } from "@quorate/host";

/**
 * Allows only two messages in flight from the leader to each member, so that requests are batched. Clients write at all
 * servers, so requests reach the leader one by one. While the limit is reached, the leader collects them, and then
 * sends them in one message that needs only one disk write.
 *
 * The cost is that between distant servers a request may wait for half a round trip.
 */
export const LOG_SETTINGS: LogSettings = { inflightMessages: 2 };
