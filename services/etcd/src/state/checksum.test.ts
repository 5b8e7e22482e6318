import assert from "node:assert/strict";
import { test } from "node:test";

import { hashBytes } from "./checksum.ts";

test("the hashes of short and long values never change, because snapshots contain them", () => {
  const bytes = Uint8Array.from({ length: 5003 }, (_, i) => (i * 37) % 251);
  const hashes = [5000, 4097, 4096, 100, 8, 7, 0].map((length) => {
    return hashBytes(bytes.subarray(3, 3 + length));
  });
  const stored = [91885349, -1694571553, -1372086132, -1035771366, 1946072800, 1186662273, 463250107];
  assert.deepEqual(hashes, stored);
});
