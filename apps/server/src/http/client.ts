export { type GroupReport, type NodeReport } from "../status/report-schema.ts";
export {
  callOperation,
  download,
  type Asked,
  fetchMembers,
  fetchStatus,
  fetchStatuses,
  PATIENT_MS,
  type OperationResult,
  type RequestOptions,
  type StatusResult,
} from "./requests.ts";
