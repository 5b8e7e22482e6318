/**
 * Runs the test files that its arguments name in this one process. Each file becomes a suite, so that its hooks apply
 * only to its own tests. That needs the file to load synchronously, so a quick test must not use a top-level `await`.
 */
import { createRequire } from "node:module";
import path from "node:path";
import { describe } from "node:test";

const require = createRequire(import.meta.url);
for (const file of process.argv.slice(2)) void describe(file, () => void require(path.resolve(file)));
