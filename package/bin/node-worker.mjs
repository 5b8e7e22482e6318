/**
 * Entry point of a node's thread in a test cluster. It loads the bundle of `quorate serve`, or the unbundled modules if
 * there is no bundle.
 */
import { loadBundle } from "../../apps/cli/bin/bundle.mjs";

const { runNode } = loadBundle("node") ?? (await import("../dist/cluster/node-worker.js"));
await runNode();
