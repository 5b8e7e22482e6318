/**
 * Test suites for a transport or a storage of your own. They work with any test runner, also in a browser.
 * @module quorate/conformance
 */

export {
  type ConformanceCase,
  storageConformance,
  transportConformance,
  type TransportSuiteOptions,
} from "@quorate/host/conformance";
