/**
 * Entry point of a service's worker thread. It loads the service's bundle, or the unbundled modules if there is no
 * bundle.
 */
import { workerData } from "node:worker_threads";

import { loadBundle } from "./bundle.mjs";

if (loadBundle(workerData.service) === undefined) {
  await import("../../server/dist/threads/service-worker.js");
}
