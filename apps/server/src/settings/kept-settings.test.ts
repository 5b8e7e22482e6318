import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { saveKept } from "./kept-settings.ts";
import { nodeSettings } from "./node-settings.ts";

test("a node that has restricted documents by a JWKS address or a hook does not start without that setting", (t) => {
  for (const setting of ["documentsJwksUrl", "documentsAuthenticateUrl"]) {
    const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-kept-"));
    t.after(() => fs.rmSync(dataDir, { recursive: true }));
    const flags = { name: "n1", dataDir, services: "documents" };
    saveKept(dataDir, nodeSettings({ flags: { ...flags, [setting]: "https://app.example" } }).kept);
    assert.throws(() => nodeSettings({ flags }), /-url is missing/);
  }
});
