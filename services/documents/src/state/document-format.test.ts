import assert from "node:assert/strict";
import { test } from "node:test";

import { packDocument, unpackDocument } from "./document-format.ts";

test("a snapshot of a later format is not read, even if its bytes fit this one", () => {
  const packed = packDocument({ document: undefined, lastChange: 7 });
  assert.equal(unpackDocument(packed)?.lastChange, 7);
  // The first byte is the format, and the checksum does not cover it.
  assert.equal(unpackDocument(packed.with(0, packed[0]! + 1)), undefined);
});

test("a snapshot of the first release is read, unless it is damaged", () => {
  // That release wrote no format. Without a document, the rest is the same.
  const packed = packDocument({ document: undefined, lastChange: 7 }).slice(1);
  assert.equal(unpackDocument(packed)?.lastChange, 7);
  assert.equal(unpackDocument(packed.with(packed.length - 1, 8)), undefined);
});
