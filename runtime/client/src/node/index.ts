export { type NoAnswer, noAnswer, notConnected } from "./no-answer.ts";
