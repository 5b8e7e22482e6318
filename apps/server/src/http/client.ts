export { type GroupReport, type NodeReport } from "../status/report-schema.ts";
export {
  callOperation,
  download,
  fetchMembers,
  fetchStatus,
  fetchStatuses,
  PATIENT_MS,
  type OperationResult,
  type RequestOptions,
  type StatusResult,
} from "./requests.ts";
