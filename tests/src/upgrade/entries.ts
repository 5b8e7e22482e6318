/** Loads a release's entry points with today's types. A test that needs a removed call declares that call itself. */

import type { Release } from "@quorate/testkit/releases";
import type * as client from "quorate";
import type * as chubby from "quorate/chubby";
import type * as commit from "quorate/commit";
import type * as consensus from "quorate/consensus";
import type * as crdt from "quorate/crdt";
import type * as documents from "quorate/documents";
import type * as mesh from "quorate/mesh";
import type * as node from "quorate/node";
import type * as processes from "quorate/process";

interface Entries {
  readonly quorate: typeof client;
  readonly "quorate/chubby": typeof chubby;
  readonly "quorate/commit": typeof commit;
  readonly "quorate/consensus": typeof consensus;
  readonly "quorate/crdt": typeof crdt;
  readonly "quorate/documents": typeof documents;
  readonly "quorate/mesh": typeof mesh;
  readonly "quorate/node": typeof node;
  readonly "quorate/process": typeof processes;
}

export function entryOf<Name extends keyof Entries>(release: Release, name: Name): Entries[Name] {
  return release.load(name);
}
