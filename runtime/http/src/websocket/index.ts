export type { ClientSocket } from "./client-socket.ts";
export { type UpgradeRequest, WebSocketPort } from "./websocket-port.ts";
