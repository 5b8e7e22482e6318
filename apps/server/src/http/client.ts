export { pause } from "@quorate/service";
export { type GroupReport, type NodeReport } from "../status/report-schema.ts";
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
