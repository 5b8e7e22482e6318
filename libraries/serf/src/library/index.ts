export type { SerfAgentOptions, SerfQueryOptions } from "./options.ts";
export { SerfAgent, type SerfPayload, type SerfReply } from "./serf-agent.ts";
