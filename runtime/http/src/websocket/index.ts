export type { ClientSocket } from "./client-socket.ts";
export { WebSocketPort } from "./websocket-port.ts";
