export { parseDuration } from "./duration.ts";
export { reasonOf, ServerError, type ServerErrorData } from "./errors.ts";
export {
  defaultsOf,
  file,
  oneOf,
  origins,
  type Parsed,
  parsedText,
  type Setting,
  type SettingTable,
  text,
  toggle,
  wholeNumber,
} from "./setting.ts";
