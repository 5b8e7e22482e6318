import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

test("the generated code is that of the present .proto files", () => {
  const tool = fileURLToPath(new URL("../../../tools/protobuf.mjs", import.meta.url));
  execFileSync(process.execPath, [tool, "--check"], { stdio: "inherit" });
});
