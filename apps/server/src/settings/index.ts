export { reasonOf, ServerError, type ServerErrorData } from "@quorate/service/settings";
export { formatCluster, localMembers } from "../members/members.ts";
export { readSavedCluster } from "../members/saved-cluster.ts";
export { HTTP, LAST_PORT_BASE, PEER, portBaseOf, portIn } from "../ports.ts";
export { catalogue, engineChoices, needMajority } from "../catalogue.ts";
export { version } from "../version.ts";
export { operatorSocket } from "../listeners.ts";
export { readAuthorities, readIdentity, readRevocationLists } from "./certificates.ts";
export { servicesForOneNode } from "./node-settings.ts";
export { checkTimes, readText, resolveSettings } from "./resolve.ts";
export { type Setting, wholeNumber } from "@quorate/service/settings";
export { didYouMean, suggestion } from "./suggest.ts";
export {
  helpOf,
  kebab,
  nodeTable,
  portSetting,
  portTable,
  sections,
  settingTable,
} from "./table.ts";
export type { NamedPort } from "@quorate/service";
