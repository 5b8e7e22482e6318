import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { ENCODING, readProperties } from "./properties.ts";

const FILES = 3000;
const PIECES = [
  ["a", "b", "1", "é", "\u00A0", " ", "\t", "\f", "=", ":", "#", "!", "\n", "\r\n", "\r"],
  ["\\\\", "\\ ", "\\:", "\\n", "\\u0041", "a\\\n", "=\\\r\n", "b\\\r"],
].flat();

/**
 * A Java program that prints each file's entries in hexadecimal, trimmed as ZooKeeper trims them. Keys that differ only
 * in spaces have no defined order.
 */
const JAVA = `import java.util.*;
class Read {
  static String hex(Object text) throws Exception {
    return HexFormat.of().formatHex(text.toString().trim().getBytes("UTF-8"));
  }
  public static void main(String[] arguments) throws Exception {
    for (int i = 0; i < ${FILES}; i++) {
      var properties = new Properties();
      try (var in = new java.io.FileInputStream("" + i)) { properties.load(in); }
      var entries = new TreeMap<String, String>();
      for (var entry : properties.entrySet()) entries.put(hex(entry.getKey()), hex(entry.getValue()));
      System.out.println(entries.size() < properties.size() ? "ambiguous" : entries);
    }
  }
}`;

test("random files have the same entries as in Java", (t) => {
  const cwd = temporaryDirectory(t);
  const texts = Array.from({ length: FILES }, (_, i) => {
    const choices = createHash("sha1")
      .update(`${i}`)
      .digest()
      .subarray(i % 20);
    const text = Array.from(choices, (choice) => PIECES[choice % PIECES.length]).join("");
    writeFileSync(path.join(cwd, `${i}`), text, ENCODING);
    return text;
  });
  writeFileSync(path.join(cwd, "Read.java"), JAVA);
  const expected = execFileSync("java", ["Read.java"], { cwd }).toString().split("\n");
  assert.ok(expected.filter((line) => line === "ambiguous").length < FILES / 20);
  const hex = (text: string): string => Buffer.from(text).toString("hex");
  for (const [i, text] of texts.entries()) {
    if (expected[i] === "ambiguous") continue;
    const entries = new Map(
      Array.from(readProperties(path.join(cwd, `${i}`)), ([key, value]) => [hex(key), hex(value)]),
    );
    const sorted = [...entries.keys()].toSorted().map((key) => `${key}=${entries.get(key)}`);
    assert.equal(`{${sorted.join(", ")}}`, expected[i], JSON.stringify(text));
  }
});
