/**
 * The soak test's workload on shared documents. Each editor makes one edit and leaves. An editor that stayed would
 * resend its edits, and so hide it if the cluster had lost one.
 */

import assert from "node:assert/strict";

import * as Y from "yjs";

import { SharedDocument, yjsReplica } from "quorate/documents";
import { operatorHeaders } from "@quorate/http";
import { type Cluster, NAMES, type NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";
import { Clients, type Round, THINK_MS, type Workload } from "./workload.ts";

const EDITOR_MS = 10_000;

/** Checks that a synced editor sees every acknowledged edit exactly once, and that all nodes have the same text. */
export function documents({ cluster, name }: Round): Workload {
  const acknowledged: string[] = [];
  let edits = 0;
  /**
   * Connects a new editor to a node and, if `word` is given, inserts it. Resolves to the text that the editor found.
   */
  const visit = async (node: NodeName, word?: string): Promise<string> => {
    const earlier = [...acknowledged];
    const doc = new Y.Doc();
    const endpoints = [`http://${cluster.http(node)}`];
    const shared = new SharedDocument({ endpoints, name, doc: yjsReplica(Y, doc) });
    try {
      await until("the document opens", () => shared.status === "open", EDITOR_MS);
      const text = doc.getText("text");
      const found = text.toJSON();
      const wrong = earlier.filter((each) => found.split(each).length !== 2);
      assert.deepEqual(wrong, [], `${node} has each acknowledged edit of ${name} once`);
      if (word === undefined) return found;
      text.insert(0, word);
      await until("the edit is stored", () => shared.isStored, EDITOR_MS);
      acknowledged.push(word);
      return found;
    } finally {
      await shared.close({ timeoutMs: 0 });
    }
  };
  const editors = NAMES.map((node) => () => visit(node, `<${edits++}>`));
  const { progress, stop } = new Clients(editors, 3 * THINK_MS);
  const verify = async (): Promise<void> => {
    const texts: string[] = [];
    for (const node of [...NAMES, NAMES[0]]) texts.push(await visit(node));
    if (texts[0] !== texts.at(-1)) throw new Error("an edit with an unknown outcome has arrived");
    assert.equal(new Set(texts).size, 1, `all nodes have the same ${name}`);
    const listed = await operate(cluster, "/documents/list", {});
    const all = (listed as { readonly documents: readonly { changedMs: number }[] }).documents;
    const aheadMs = Math.max(...all.map(({ changedMs }) => changedMs)) - Date.now();
    assert.ok(aheadMs < 2000, `the time of the log is ${aheadMs} ms ahead`);
  };
  return { progress, stop, verify };
}

/** Calls an operation at n1. @throws Error if it is refused. */
export async function operate(cluster: Cluster, path: string, body: object): Promise<unknown> {
  const endpoint = cluster.http("n1");
  const headers = { "content-type": "application/json", ...operatorHeaders(endpoint) };
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`http://${endpoint}${path}`, request);
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}
