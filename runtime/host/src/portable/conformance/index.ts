export type { ConformanceCase } from "./cases.ts";
export { storageConformance } from "./storage-suite.ts";
export { transportConformance, type TransportSuiteOptions } from "./transport-suite.ts";
