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
export { serviceSubject } from "./subject.ts";
export type { Bug, Mark, Subject } from "@quorate/lab";
