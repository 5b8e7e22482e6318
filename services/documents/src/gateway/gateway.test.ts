/** Tests that the documents service takes checkpoints early, because its log is slow to replay. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";
import type { ThreadHost } from "@quorate/service";
import { defaultsOf } from "@quorate/service/settings";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { rethrow, startService } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";
import * as Y from "yjs";

import { prepare } from "../prepare.ts";
import { startDocuments } from "../service.fixture.ts";
import { documents as service } from "../service.ts";
import { settings } from "../settings.ts";
import { commandCodec } from "../state/commands.ts";

function editOf(name: string, bytes: number): Uint8Array {
  const doc = new Y.Doc();
  doc.getMap("pictures").set("title", new Uint8Array(bytes));
  const update = Y.encodeStateAsUpdate(doc);
  return encode(commandCodec, { type: "edit", name, schema: 0, isFirst: false, update });
}

test("a checkpoint is written long before the log has --checkpoint-bytes", async (t) => {
  const checkpointBytes = 1 << 20;
  const { group, machine, stop } = await startService(service, ({ node, group: own }) => {
    const replicate = t.mock.method(node, "replicate");
    const host = {
      node,
      dataDir: temporaryDirectory(t),
      group: { ...own, replica: { checkpointBytes } },
      fail: rethrow,
    };
    // The cast is safe, because the service uses the rest of the host only after errors.
    const prepared = prepare(host as unknown as ThreadHost, { ...defaultsOf(settings), documentsAnonymous: true });
    const {
      result,
      arguments: [{ machine }],
    } = replicate.mock.calls[0]!;
    return { group: result!, machine, close: () => prepared.close(0) };
  });
  atEnd(t, stop);
  await until(() => group.status().role === "leader");
  const snapshot = t.mock.method(machine, "snapshot");
  await group.execute(editOf("a", checkpointBytes / 8));
  await until(() => snapshot.mock.callCount() > 0);
});

test("an idle node asks once for a checkpoint after it has closed its documents", async (t) => {
  const { server, group, documents } = await startDocuments(t);
  await until(() => group.status().role === "leader");
  for (let i = 0; i < 9; i++) await group.execute(editOf(`${i}`, 1 << 20));
  const checkpoint = t.mock.method(group, "checkpoint");
  const tick = (): void => server["gateway"]["tick"]();
  tick();
  assert.equal(checkpoint.mock.callCount(), 0);
  for (const document of documents.documents.values()) document.changedMs = 0;
  tick();
  await until(() => checkpoint.mock.callCount() > 0);
  tick();
  assert.deepEqual([checkpoint.mock.callCount(), documents.openBytes], [1, 0]);
});
