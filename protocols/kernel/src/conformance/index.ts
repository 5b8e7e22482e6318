export { type Case, ConformanceViolation, type Driver, type Seen, type Cluster } from "./driver.ts";
export { conformance } from "./suite.ts";
export {
  messageCodec,
  recordCodec,
  type Program,
  programCodec,
  type ScriptVocabulary,
  type TimedReport,
  type ScriptOutput,
  outputCodec,
} from "./script.ts";
