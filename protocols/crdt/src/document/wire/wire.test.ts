import assert from "node:assert/strict";
import { test } from "node:test";

import { Reader } from "@quorate/kernel";

import { DocumentError } from "../core/errors.ts";
import { takeText } from "./wire.ts";

test("text that is not UTF-8 makes a document's update malformed, whether it is short or long", () => {
  for (const length of [1, 100]) {
    const reader = new Reader(Uint8Array.of(length, ...new Uint8Array(length).fill(0xff)));
    assert.throws(
      () => takeText(reader),
      (error) => error instanceof DocumentError && error.code === "malformed",
    );
  }
});
