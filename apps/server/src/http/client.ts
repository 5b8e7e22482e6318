export { type GroupReport, type NodeReport } from "../status/report-schema.ts";
export {
  callOperation,
  download,
  type EndpointStatus,
  fetchMembers,
  fetchStatus,
  fetchStatuses,
  SLOW_MEMBER_MS,
  type OperationResult,
  type RequestOptions,
  type StatusResult,
} from "./requests.ts";
