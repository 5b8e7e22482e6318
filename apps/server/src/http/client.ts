export { pause } from "../pause.ts";
export { type GroupReport, type NodeReport, STALLED_SECONDS } from "../status/report-schema.ts";
export {
  callOperation,
  download,
  fetchStatus,
  noAnswer,
  type NoAnswer,
  type OperationResult,
  type RequestOptions,
  type RequestTls,
  type StatusResult,
} from "./requests.ts";
