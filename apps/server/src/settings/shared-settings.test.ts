import assert from "node:assert/strict";
import { test } from "node:test";

import { sharedSettings } from "./shared-settings.ts";

test("members compare whether a hook is set, but not its address, which may have a secret", () => {
  const own = { documentsLoadUrl: "https://app.example/load?key=secret", documentsChangeUrl: "" };
  const serviceSettings = new Map([["documents", own]]);
  const shared = sharedSettings({ services: ["documents"], serviceSettings });
  const valueOf = (flag: string) => shared.find(({ name }) => name === flag)?.value;
  assert.equal(valueOf("--documents-load-url"), "set");
  assert.equal(valueOf("--documents-change-url"), "not set");
});
