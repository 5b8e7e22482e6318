/**
 * Space-time diagrams for the documentation, drawn from transcripts: one line for each node, and
 * one row for each delivered message and each event. `QUORATE_TRANSCRIPTS=write` updates them.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

const WRITE = process.env["QUORATE_TRANSCRIPTS"] === "write";
const ROOT = new URL("../../../", import.meta.url);

/** Matches the delivery of a message in a transcript, and captures its recipient, its sender and its text. */
const DELIVERY = /^ {2}(\w+) receives from (\w+): (.*)$/;
/** The characters that an arrow needs besides its label. */
const ARROW = 7;

/** Matches a line of output from a transcript's `show` command. */
const isState = /; waits for [a-z ]+$/;

/** Draws the messages and events of a transcript. */
function draw(script: string): string {
  const lines = script.split("\n");
  const [, members = ""] = /^(?:quietly )?cluster (.*)$/m.exec(script) ?? [];
  const nodes = members.split(" ").filter((word) => /^\w+$/.test(word));
  // The nodes are far enough apart for the longest message, so that no label is cut.
  const width = ARROW + Math.max(...lines.map((line) => DELIVERY.exec(line)?.[3]?.length ?? 0));
  const column = (node: string) => nodes.indexOf(node) * width + 1;
  const blank = () => {
    const row = Array.from({ length: column(nodes.at(-1)!) + 2 }, () => " ");
    for (const node of nodes) row[column(node)] = "|";
    return row;
  };
  const put = (row: string[], at: number, text: string) => {
    for (let i = 0; i < text.length; i++) row[at + i] = text.charAt(i);
  };
  const rows = [nodes.map((node) => ` ${node}`.padEnd(width)).join("")];
  for (const line of lines) {
    const row = blank();
    const heard = DELIVERY.exec(line);
    const event =
      /^ {2}(\w+) (crashes|starts|loses its disk)$/.exec(line) ??
      /^ {2}(\w+)(?: at \d+)?: (?:request \d+: )?(.+)$/.exec(isState.test(line) ? "" : line);
    if (heard !== null) {
      const [, to = "", from = "", message = ""] = heard;
      const [left, right] = [column(from), column(to)].toSorted((a, b) => a - b);
      const room = right! - left! - 1;
      const label = ` ${message} `;
      const side = "-".repeat(Math.max(0, room - label.length - 2));
      const arrow = column(to) > column(from) ? `--${label}${side}`.slice(0, -1) + ">" : `<-${label}${side}`;
      put(row, left! + 1, arrow.slice(0, room));
    } else if (event !== null && nodes.includes(event[1]!) && !line.startsWith("    ")) {
      put(row, column(event[1]!) + 2, event[2]!);
      put(row, column(event[1]!), "*");
    } else continue;
    rows.push(row.join("").trimEnd());
  }
  return rows.map((row) => row.trimEnd()).join("\n");
}

for (const document of [
  "protocols/consensus/src/raft/PROTOCOL.md",
  "protocols/consensus/src/paxos/PROTOCOL.md",
  "protocols/consensus/src/zab/PROTOCOL.md",
]) {
  test(`the diagrams in ${document} match their transcripts`, () => {
    const url = new URL(document, ROOT);
    const before = readFileSync(url, "utf8");
    const block = /(<!-- drawn from (\S+) -->\n+```text\n)[^]*?(\n?```)/g;
    const after = before.replaceAll(block, (_, head: string, path: string) => {
      return `${head}${draw(readFileSync(new URL(path, ROOT), "utf8"))}\n\`\`\``;
    });
    assert.ok(block.test(before), "there are diagrams");
    if (WRITE) writeFileSync(url, after);
    else assert.equal(before, after, "redraw with QUORATE_TRANSCRIPTS=write");
  });
}
