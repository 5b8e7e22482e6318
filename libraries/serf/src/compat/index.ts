export { canonicalFlags } from "./flags.ts";
export { type AgentSettings, agentTable, CONFIG_FLAGS, DISABLE_COMPRESSION } from "./table.ts";
