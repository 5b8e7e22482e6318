export { JsonClient } from "./json-client.ts";
export { mayBeSent, type NoAnswer, noAnswer, notConnected } from "./no-answer.ts";
