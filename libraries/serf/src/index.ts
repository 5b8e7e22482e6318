export {
  agentConfig,
  type AgentConfig,
  DEFAULT_PORT,
  DEFAULT_RPC_PORT,
  type Profile,
  PROFILE_NAMES,
} from "./agent/config.ts";
export { type AgentEvent, eventName } from "./agent/event.ts";
export { AgentError, parseKey, readKeyring, readTags } from "./agent/files.ts";
export { type SerfAddresses, SerfService, type SerfServiceOptions } from "./server.ts";
export { type AgentPlan, agentPlan } from "./compat/plan.ts";
export { type AgentFlags, agentSettings } from "./compat/settings.ts";
