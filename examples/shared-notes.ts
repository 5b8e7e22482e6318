// Two people edit the same notes through different nodes, one of them while her node is down. No edit is lost.
//
//     npm install quorate yjs
//     node shared-notes.ts

import { setTimeout as pause } from "node:timers/promises";
import { SharedDocument, yjsReplica } from "quorate/documents";
import { Cluster } from "quorate/testing";
import * as Y from "yjs";

const cluster = await Cluster.start({ nodes: 3, services: ["documents"] });

function openNotes(node: string) {
  const yjs = new Y.Doc();
  const endpoints = [`http://${cluster.address(node, "http")}`]; // with all nodes, it would fail over
  const shared = new SharedDocument({ endpoints, name: "notes", doc: yjsReplica(Y, yjs) });
  return { shared, text: yjs.getText("text") };
}

const [ada, bob] = [openNotes("n1"), openNotes("n2")];

async function showWhenEqual() {
  while (ada.text.toJSON() !== bob.text.toJSON()) await pause(20);
  console.log(`both see: ${ada.text.toJSON()}`);
}

ada.text.insert(0, "milk");
await showWhenEqual();

await cluster.crash("n1");
ada.text.insert(0, "bread, ");
bob.text.insert(bob.text.length, ", tea");
console.log(`Ada sees: ${ada.text.toJSON()}`);
console.log(`Bob sees: ${bob.text.toJSON()}`);
await cluster.restart("n1");
await showWhenEqual();

await ada.shared.close();
await bob.shared.close();
await cluster.close();

// Prints:
// both see: milk
// Ada sees: bread, milk
// Bob sees: milk, tea
// both see: bread, milk, tea
