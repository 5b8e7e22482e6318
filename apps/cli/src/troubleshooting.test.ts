/**
 * Keeps docs/troubleshooting.md in step with the code: its entries, the messages that it quotes, and the pointers to
 * it.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inspect } from "node:util";

import { QuorateError } from "@quorate/calls";

import { EXIT } from "./errors.ts";
import { main } from "./main.ts";
import { painter } from "./terminal/terminal.ts";

const ROOT = new URL("../../../", import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, ROOT), "utf8");

const PAGE = read("docs/troubleshooting.md");
const ANCHORS = new Set(
  Array.from(PAGE.matchAll(/^#+ (.*)/gm), ([, title]) =>
    title!
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  ),
);

/** Matches the places at which the code joins two strings in the middle of a phrase. */
const JOINTS = /(?<=is waiting for|this node has|in memory, since|has failed and|leader has replaced) /;

/** Returns the string literals of the declaration that begins with `start`. A type has no values to import. */
function literalsOf(file: string, start: string): readonly string[] {
  const code = read(file).replaceAll(/\/\*.*?\*\//gs, "");
  const declaration = code.split(start)[1]!.split(";")[0]!;
  return Array.from(declaration.matchAll(/"(\w+)"/g), ([, word]) => word!);
}

test("each error code has an entry, and its docstring refers to that entry", () => {
  const file = "runtime/calls/src/errors.ts";
  const codes = literalsOf(file, "type QuorateErrorCode");
  assert.ok(codes.includes("unavailable"));
  for (const code of codes) {
    assert.ok(ANCHORS.has(code), code);
    assert.match(read(file), new RegExp(`\`${code}\`: .* See docs/troubleshooting.md#${code}\\s`));
  }
});

test("each reason of a ChubbyError and each exit status is explained", () => {
  const reasons = [
    ...literalsOf("protocols/chubby/src/cell/results.ts", "const REFUSALS"),
    ...literalsOf("services/chubby/src/client/errors.ts", "type ChubbyReason"),
  ];
  const section = PAGE.split("### `ChubbyError`")[1]!.split("\n#")[0]!;
  assert.deepEqual(
    reasons.filter((reason) => !section.includes(`\`${reason}\``)),
    [],
  );
  const failures = Object.values(EXIT).filter((status) => status !== EXIT.fine);
  assert.deepEqual(
    failures.filter((status) => !ANCHORS.has(`exit-status-${status}`)),
    [],
  );
});

test("the source contains each message that the page quotes", () => {
  const folders = ["apps/cli", "apps/server", "libraries", "runtime", "services"];
  const files = [...folders.map((folder) => `${folder}/*.ts`), ":!*.test.ts", ":!*.fixture.ts"];
  const source = execFileSync("git", ["grep", "-h", " ", "--", ...files], {
    cwd: ROOT,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  const messages = Array.from(PAGE.matchAll(/^```text\n(.*?)\n```/gms), ([, lines]) => lines!);
  assert.ok(messages.length > 0);
  // The code assembles a message from several strings, so look for the phrases between placeholders and punctuation.
  const phrases = messages.flatMap((lines) => lines.split(/<\w+>|[…\n:;()]/)).flatMap((phrase) => phrase.split(JOINTS));
  assert.deepEqual(
    phrases.filter((phrase) => !source.includes(phrase.trim())),
    [],
  );
});

test("a printed error points to its entry, and its message does not", () => {
  const error = new QuorateError("lost", "the lease has ended");
  assert.match(inspect(error), /help: 'node_modules\/quorate\/docs\/troubleshooting.md#lost'/);
  assert.equal(error.message, "the lease has ended");
});

test("a command that fails points to its entry, but only in a terminal", async () => {
  const pointers = async (interactive: boolean, ...args: readonly string[]) => {
    const lines: string[] = [];
    const warn = (line: string): void => void lines.push(line);
    await main(args, { write: () => {}, warn, paint: painter(false), interactive });
    assert.match(lines[0]!, /^quorate: /);
    return lines.slice(1);
  };
  const unanswered = ["status", "--endpoints", "127.0.0.1:1"];
  assert.deepEqual(await pointers(true, ...unanswered), [
    "See node_modules/quorate/docs/troubleshooting.md#no-answer-from-the-cluster",
  ]);
  assert.deepEqual(await pointers(false, ...unanswered), []);
  assert.deepEqual(await pointers(true, "status", "--endpoints", "no address"), []);
  for (const [, anchor] of read("apps/cli/src/main.ts").matchAll(/helpAt\("(.*?)"\)/g)) {
    assert.ok(ANCHORS.has(anchor!), anchor);
  }
});
