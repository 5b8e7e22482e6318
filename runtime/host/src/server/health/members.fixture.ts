/** Runs the members of a cluster in this process, on real directories that a test can damage. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import type { EngineName } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { utf8 } from "@quorate/kernel";
import type { Address } from "@quorate/net";
import { forwardingLogger } from "@quorate/net/logging";
import { unsyncedDisk } from "@quorate/storage";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import type { Group } from "../../core/group/group.ts";
import { Node } from "../node.ts";
import type { NodeOptions } from "../node-options.ts";

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

export interface Member {
  readonly node: Node;
  readonly group: Group<number>;
  readonly journal: Journal;
  /** The errors with which the node has stopped. */
  readonly fatal: readonly unknown[];
  /** The warnings and errors that the node has logged. */
  readonly warnings: readonly string[];
}

export class Members {
  readonly names: readonly string[];
  readonly directory: string;
  /** Returns further options for each start of a member. */
  optionsOf: (name: string) => Partial<NodeOptions> = () => ({});
  private readonly addresses: Map<string, Address>;
  private readonly members = new Map<string, Member>();
  private readonly engine: EngineName;

  constructor(t: TestContext, names: readonly string[] = ["n1", "n2", "n3"], engine: EngineName = "raft") {
    this.names = names;
    this.engine = engine;
    this.directory = temporaryDirectory(t);
    this.addresses = new Map(names.map((name) => [name, ANY_PORT]));
    atEnd(t, () => this.stop(...this.members.keys()));
  }

  /** Starts all members, and waits until each has met the others and has applied the command "first". */
  async found(): Promise<void> {
    const all = await Promise.all(this.names.map((name) => this.start(name)));
    await all[0]!.group.execute(utf8("first"), { timeoutMs: 30_000 });
    await until("all members have met and caught up", () => {
      return all.every(({ node, journal }) => {
        const { met, hasServed } = node.admissionStatus!;
        return hasServed && met.length === all.length - 1 && journal.length === 1;
      });
    });
  }

  /** Starts a member, which may rejoin unless `options` say otherwise. */
  async start(name: string, options: Partial<NodeOptions> = {}): Promise<Member> {
    const [fatal, warnings, journal] = [new Array<unknown>(), new Array<string>(), new Journal()];
    const keep = (facts: unknown, text?: string): void => void warnings.push(text ?? String(facts));
    const node = new Node({
      name,
      members: this.addresses,
      listen: ANY_PORT,
      dataDir: this.file(name),
      disk: unsyncedDisk,
      segmentBytes: 64 << 10,
      rejoin: true,
      logger: forwardingLogger({ debug: () => {}, info: () => {}, warn: keep, error: keep }),
      onFatal: (error) => fatal.push(error),
      ...this.optionsOf(name),
      ...options,
    });
    const log = { electionMs: 150, heartbeatMs: 15 };
    const group = node.replicate({ id: 1, name: "journal", machine: journal, engine: this.engine, log });
    const member = { node, group, journal, fatal, warnings };
    this.members.set(name, member);
    this.addresses.set(name, await node.start());
    return member;
  }

  async stop(...names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.member(name).node.stop({ graceMs: 1 })));
    for (const name of names) this.addresses.set(name, ANY_PORT);
  }

  member(name: string): Member {
    return this.members.get(name) ?? assert.fail(`${name} has never started`);
  }

  /** Returns the path of a member's data directory, or of a file in it. */
  file(name: string, ...names: readonly string[]): string {
    return path.join(this.directory, name, ...names);
  }

  /** Whether a member has set its data aside, or will at its next start. */
  hasGivenUp(name: string): boolean {
    return fs.readdirSync(this.file(name)).some((each) => each === "REJECTED" || each.startsWith("set-aside-"));
  }

  /** Waits until a member serves exactly these commands. */
  async serves(name: string, ...commands: readonly string[]): Promise<void> {
    const { group, journal } = this.member(name);
    await until(`${name} serves`, () => group.read("linearizable").then(() => true));
    assert.deepEqual(journal.commands, commands);
  }
}
