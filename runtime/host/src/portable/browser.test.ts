import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { build } from "esbuild";

test("the portable host bundles for a browser without a module of Node or of another package", async () => {
  const { metafile, outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL("index.js", import.meta.url))],
    bundle: true,
    minifyWhitespace: true,
    format: "esm",
    platform: "browser",
    logLevel: "silent",
    metafile: true,
    write: false,
  });
  assert.deepEqual(
    Object.keys(metafile.inputs).filter((file) => file.includes("node_modules")),
    [],
  );
  // Only `soon` and `unref` may use Node's APIs, because they check first that the API exists.
  const uses = outputFiles[0]!.text.match(/\bsetImmediate\(|\.unref\(|\bBuffer\b|\bprocess\.(?:env|nextTick)/g);
  assert.deepEqual(uses?.toSorted(), [".unref(", "setImmediate("]);
});
