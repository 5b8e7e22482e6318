/**
 * Reasons for which this end closes a connection. Clients of y-websocket reconnect, except after codes from 4400 to
 * 4499, which mean that another attempt fails as well. Those of hocuspocus always reconnect.
 */
export const CLOSE = {
  restart: 1012,
  tryLater: 1013,
  malformed: 4400,
  unauthorized: 4401,
  forbidden: 4403,
} as const;
