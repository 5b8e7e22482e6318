import assert from "node:assert/strict";
import { test } from "node:test";

import { create, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema as schema } from "@bufbuild/protobuf/wkt";

import { JsonParts } from "./json-parts.ts";
import { jsonOfBinary } from "./json.ts";

test("a message gives the same JSON wherever its parts end between fields", () => {
  // The text "name!" is easy to find in the encoded message, and marks positions at which a field ends.
  const name = "name!";
  const value = create(schema, {
    name,
    dependency: [name, name],
    messageType: [
      { name, field: [{ name, number: 7 }, {}, { typeName: name }], nestedType: [{ field: [{ name }] }] },
      { reservedName: [name] },
    ],
    options: { javaPackage: name, deprecated: true },
  });
  const encoded = Buffer.from(toBinary(schema, value));
  const ends = Array.from(encoded.toString("latin1").matchAll(/!/g), ({ index }) => index + 1);
  for (let chosen = 0; chosen < 2 ** ends.length; chosen++) {
    const cuts = [0, ...ends.filter((_, i) => (chosen >> i) % 2 === 1), encoded.length];
    const parts = new JsonParts(schema, encoded.length);
    const texts = cuts.slice(1).map((end, i) => parts.convert(encoded.subarray(cuts[i], end)));
    assert.equal(texts.join(""), JSON.stringify(jsonOfBinary(schema, encoded)));
    assert.ok(parts.isComplete);
  }
});
