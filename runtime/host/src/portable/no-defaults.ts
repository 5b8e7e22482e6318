/** Stands in for `node-defaults.ts` in a browser, which has neither TCP nor files. */

function unavailable(): never {
  const reason =
    "a browser has neither TCP nor files: pass both `transport` and `storage`, for example broadcastChannelTransport(name) and indexedDbStorage(name)";
  throw new TypeError(reason);
}

export { unavailable as createNode, unavailable as diskLog, unavailable as tcpTransport };
