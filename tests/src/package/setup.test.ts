import { execFileSync } from "node:child_process";
import os from "node:os";
import { test } from "node:test";

test("the modules of the setup load in any directory, as for the scripts of a workspace", () => {
  const imports = ["bundle", "site"].map(
    (name) => `import "${new URL(`../../../tools/${name}.mjs`, import.meta.url).href}";`,
  );
  execFileSync(process.execPath, ["--input-type=module", "-e", imports.join("")], { cwd: os.tmpdir() });
});
