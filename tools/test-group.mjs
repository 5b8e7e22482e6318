/**
 * Runs the test files that its arguments name in this one process. Each file becomes a suite, so that its hooks apply
 * only to its own tests. That needs the file to load synchronously, so a quick test must not use a top-level `await`.
 */
import { writeSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { before, describe } from "node:test";

const require = createRequire(import.meta.url);
for (const file of process.argv.slice(2)) {
  // The pool reads these lines to name the file in which a job hangs. They bypass the reporter, which a busy loop
  // blocks.
  const announce = () => void writeSync(1, `# running ${file}\n`);
  void describe(file, () => {
    announce();
    before(announce);
    require(path.resolve(file));
  });
}
