/**
 * The commands of the RPC port, with the role that each requires. When the agent runs inside a Quorate node, only
 * operators may change it or read its log.
 */
export const COMMANDS: ReadonlyMap<string, "client" | "operator"> = new Map([
  ["handshake", "client"],
  ["auth", "client"],
  ["members", "client"],
  ["members-filtered", "client"],
  ["stats", "client"],
  ["get-coordinate", "client"],
  ["event", "client"],
  ["query", "client"],
  ["respond", "client"],
  ["stream", "client"],
  ["stop", "client"],
  ["join", "operator"],
  ["leave", "operator"],
  ["force-leave", "operator"],
  ["tags", "operator"],
  ["monitor", "operator"],
  ["install-key", "operator"],
  ["use-key", "operator"],
  ["remove-key", "operator"],
  ["list-keys", "operator"],
]);
