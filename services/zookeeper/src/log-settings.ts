import type { LogSettings } from "@quorate/host";

/**
 * Limits the messages in flight to each member, so that requests are batched. Clients write at all servers, so requests
 * reach the leader in many small messages. While two messages are in flight to a member, the leader collects further
 * requests and then sends them in one message, which needs only one disk write. The cost is that between distant
 * servers a request may wait for half a round trip.
 */
export const LOG_SETTINGS: LogSettings = { inflightMessages: 2 };
