import { test } from "node:test";

import { SharedDocument, yjsReplica } from "quorate/documents";
import * as Y from "yjs";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { age, type Workload } from "./aging.ts";
import { KEYS, VALUE } from "./live-data.ts";

test("the documents service's memory and disk use stay bounded under steady load", (t) => {
  const begin = async (cluster: Cluster, node: NodeName): Promise<Workload> => {
    /** Connects a new editor, who makes some edits and leaves. */
    const visit = async (name: string, ...edits: readonly ((fields: Y.Map<string>) => unknown)[]): Promise<void> => {
      const doc = new Y.Doc();
      const endpoints = [`http://${cluster.http(node)}`];
      await using shared = new SharedDocument({ endpoints, name, doc: yjsReplica(Y, doc) });
      await until("the document opens", () => shared.status === "open");
      for (const edit of edits) {
        edit(doc.getMap("fields"));
        await until("the edit is stored", () => shared.isStored);
      }
    };
    for (let i = 0; i < KEYS; i++) await visit(`page-${i}`, (fields) => fields.set("body", VALUE));
    // Each editor deletes its own draft, so that the versions, which count as edit history, stay small.
    const step = (count: number): Promise<unknown> =>
      visit(
        `draft-${count % 4}`,
        (fields) => fields.set("body", VALUE),
        (fields) => fields.delete("body"),
      );
    return { step };
  };
  return age(t, { services: "documents", begin });
});
