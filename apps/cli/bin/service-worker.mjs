/** The thread of a service in a bundled node. It loads the bundle of that service, or its modules one by one if there is none. */
import { workerData } from "node:worker_threads";

import { loadBundle } from "./bundle.mjs";

if (loadBundle(workerData.service) === undefined) {
  await import("../../server/dist/threads/service-worker.js");
}
