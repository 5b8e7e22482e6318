export { rethrow } from "./errors.ts";
export type {
  GatewayHost,
  Guarantee,
  Link,
  LinkHandler,
  ServiceRun,
  ServiceWorkload,
  SimulatedService,
} from "./service.ts";
export { nodeFormat } from "./format.ts";
export { ServiceNode } from "./service-node.ts";
export { serviceSubject } from "./subject.ts";
export type { NodeVocabulary, Packet } from "./vocabulary.ts";
export { type Bug, type Mark, RunError, type Subject } from "@quorate/lab";
