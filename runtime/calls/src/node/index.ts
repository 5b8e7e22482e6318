export { checkTls } from "./check-tls.ts";
export { JsonClient } from "./json-client.ts";
export { mayBeSent, type NoAnswer, noAnswer, notConnected } from "./no-answer.ts";
export { SETTING_VARIABLES } from "./setting-variables.ts";
export { warnOfUnknownVariables } from "./variables.ts";
