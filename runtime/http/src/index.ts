export { type HttpResponse, json, send } from "./response.ts";
export { readBytes, readJson, readText } from "./body.ts";
export { type AllowedOrigins, type AllowedPages, pageRefusal } from "./allowed-pages.ts";
export { HttpPort, type HttpPortOptions } from "./http-port.ts";
export {
  createOperatorToken,
  defaultTokenFile,
  isOperatorToken,
  OPERATOR_HEADER,
  operatorHeaders,
  readOperatorToken,
} from "./operator-token.ts";
export { foreignOrigin } from "./origin.ts";
export { framesOf, textFrame } from "./websocket/frames.ts";
export { type Route, router } from "./router.ts";
export { UnreadResponses } from "./unread-responses.ts";
export { type AcceptUpgrade, refuseUpgrade, upgradeRouter } from "./upgrades.ts";
