import assert from "node:assert/strict";
import { test } from "node:test";

import type { PeerStatus } from "@quorate/consensus/admission";
import { text } from "@quorate/kernel";

import { PeerSessions } from "./sessions.ts";

test("a frame of version 5 is written and read as in the stored samples, and another version is refused", () => {
  const seen: string[] = [];
  const sessions = new PeerSessions({
    run: "r1",
    send: (_, frame) => seen.push(Buffer.from(frame).toString("hex")),
    onMessage: (from, group, reader) => seen.push(`${from} ${group} ${text.read(reader)}`),
  });
  sessions.update([{ name: "b", run: "r2", isOpen: true } as PeerStatus]);
  sessions.send("b", 7, text, "hi");
  sessions.receive("b", Buffer.from("0502723202723107026869", "hex"));
  assert.deepEqual(seen, ["0502723102723207026869", "b 7 hi"]);
  assert.throws(() => sessions.receive("b", Buffer.from("0602723202723107026869", "hex")), /another protocol/);
});
