/** Clusters of hosts in this process, each with a group whose state is a journal of words. */

import type { TestContext } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { utf8 } from "@quorate/kernel";
import { atEnd } from "@quorate/testkit/cleanup";

import type { Group } from "../core/group/group.ts";
import { createHost } from "./create-host.ts";
import type { HostOptions, Storage } from "./options.ts";

export const NAMES = ["a", "b", "c"];

export interface TestMember {
  readonly group: Group<number>;
  /** Appends a word to the journal, and resolves to the number of words before it. */
  readonly write: (word?: string) => Promise<number>;
  /** The errors that have stopped the member, at its start or later. */
  readonly errors: readonly unknown[];
  readonly stop: () => Promise<void>;
}

export async function startMember(t: TestContext, options: HostOptions): Promise<TestMember> {
  const errors: unknown[] = [];
  const host = await createHost(options, (error) => errors.push(error));
  const group = host.replicate({
    id: 1,
    name: "journal",
    machine: new Journal(),
    log: { electionMs: 300, heartbeatMs: 50 },
    replica: { checkpointBytes: 4096, keepBytes: 1024 },
  });
  const stop = () => host.stop({ graceMs: 1 });
  atEnd(t, stop);
  await host.start().catch((error: unknown) => errors.push(error));
  return { group, errors, stop, write: (word = "word") => group.execute(utf8(word), { timeoutMs: 30_000 }) };
}

/** A storage whose blocks a test can copy and damage. */
export function storageIn(blocks: Map<number, Uint8Array>): Storage {
  return {
    read: () => blocks,
    write: (index, block) => void blocks.set(index, block),
    deleteBefore(end) {
      for (const index of blocks.keys()) if (index < end) blocks.delete(index);
    },
  };
}
