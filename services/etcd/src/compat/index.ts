export { type EtcdOptions, readEtcdOptions } from "./options.ts";
export {
  help,
  listOf,
  presetsIn,
  statusAddressOf,
  translate,
  type Translation,
} from "./translate.ts";
export { usage } from "./usage.ts";
