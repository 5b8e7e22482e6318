/** The thread of a node in a test cluster. It loads the bundle of `quorate serve`, or its modules one by one if there is none. */
import { loadBundle } from "../../apps/cli/bin/bundle.mjs";

const { runNode } = loadBundle("node") ?? (await import("../dist/testing/node-worker.js"));
await runNode();
