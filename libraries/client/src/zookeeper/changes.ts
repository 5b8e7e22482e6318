/**
 * Commits changes as one ZooKeeper `multi`, with version checks for the conditions.
 *
 * A version check alone is not enough, because a node that was deleted and recreated can have the same version as
 * before. However, recreating a node advances its parent's sequence counter, so the `multi` also checks that counter.
 * To do so, it creates a sequential child, and then deletes the child with the number that we expect. That deletion
 * fails if the counter has moved.
 */

import { QuorateError } from "@quorate/calls";
import {
  check,
  childOf,
  Code,
  create,
  EPHEMERAL,
  getAcl,
  multi,
  type Operation,
  parentOf,
  readFailure,
  remove,
  SEQUENTIAL,
  setData,
  targetOf,
  type Stat,
  sync,
} from "@quorate/zookeeper/client";

import { Conflicts } from "../conflicts.ts";
import { bytesOfValue } from "../keys.ts";
import { OWN_KEYS } from "../own-keys.ts";
import type { Commit, Committed, Condition, KeyChange } from "../backend.ts";
import { aclBelow, copyOfAcl, directory, guardedIn, LAST_SEQUENCE, nextSequence } from "./directories.ts";
import type { Caller } from "./session.ts";
import { expectOk, keyOf, pathOf, readNodes, readOne, refusal, type TreeNode } from "./tree.ts";

/** The largest request that ZooKeeper servers accept by default. */
const MAX_BYTES = 1_048_575;
const READ = { mayRepeat: true };
/** Error codes which mean that another client changed a node between our reads and the `multi`. */
const RACES: ReadonlySet<number> = new Set([Code.noNode, Code.nodeExists, Code.badVersion, Code.notEmpty]);

/** @param isEphemeral - Whether the keys disappear with the session. */
export async function commit(session: Caller, changes: Commit, isEphemeral: boolean = false): Promise<Committed> {
  const conflicts = new Conflicts(session.limit);
  for (;;) {
    const result = await new Attempt(session, isEphemeral).run(changes);
    if (result !== undefined) return result;
    await conflicts.wait();
  }
}

class Attempt {
  private readonly session: Caller;
  private readonly isEphemeral: boolean;
  private readonly operations: Operation[] = [];
  /**
   * The state of each directory that contains a key from the commit's conditions, by path. The `multi` checks that no
   * child has been created in these directories since we read them.
   */
  private readonly parents = new Map<string, Stat>();
  private deleted = 0;

  constructor(session: Caller, isEphemeral: boolean) {
    this.session = session;
    this.isEphemeral = isEphemeral;
  }

  /** Builds and sends the `multi`. Returns undefined if it lost a race with another client, and should be retried. */
  async run({
    changes,
    conditions = [],
    places = [],
    ignoresRecreation = false,
  }: Commit): Promise<Committed | undefined> {
    // A holder's node keeps version 0 until the lock is broken.
    for (const { id } of places) this.operations.push(check(id, 0));
    for (const condition of conditions) {
      if (!(await this.require(condition, ignoresRecreation))) return { type: "conflict" };
    }
    for (const [path, stat] of this.parents) this.operations.push(...counterCheck(path, stat));
    for (const change of changes) await this.add(change, changes);
    const request = multi(...this.operations);
    if (request.record.length > MAX_BYTES) {
      throw new QuorateError("refused", `ZooKeeper accepts at most ${MAX_BYTES} bytes in one change`);
    }
    const reply = await this.session.call(request, { mayRepeat: false });
    expectOk(reply);
    const failure = readFailure(reply.body);
    if (failure === undefined) {
      return { type: "committed", revision: reply.zxid, deleted: this.deleted };
    }
    if (failure.index < places.length) return { type: "lost" };
    if (!RACES.has(failure.code)) throw refusal(failure.code, targetOf(this.operations[failure.index]!));
    return undefined;
  }

  /** Adds the checks for a condition to the `multi`. Returns false if the condition is already false. */
  private async require({ key, revision }: Condition, ignoresRecreation: boolean): Promise<boolean> {
    const path = pathOf(this.session, key);
    const parent = parentOf(path)!;
    // Read the parent before the node, so that we notice if the node is created after we have read it.
    if (ignoresRecreation) await directory(this.session, parent);
    else if (!this.parents.has(parent)) this.parents.set(parent, await this.counted(parent));
    const node = await readOne(this.session, path);
    if (node !== undefined) this.operations.push(check(path, node.stat.version));
    // ZooKeeper has no check that a node is missing, but only then can it be created.
    else if (ignoresRecreation) this.operations.push(create(path), remove(path));
    return (node?.data === undefined ? 0 : node.stat.mzxid) === revision;
  }

  /**
   * Returns the state of a directory whose counter still advances.
   * @throws QuorateError `refused` if it does not, because the commit could then miss a conflict.
   */
  private async counted(path: string): Promise<Stat> {
    const { session } = this;
    const { stat } = await directory(session, path);
    if (nextSequence(stat) !== LAST_SEQUENCE) return stat;
    await session.call(multi(...counterCheck(path, stat)), READ);
    const after = (await directory(session, path)).stat;
    if (nextSequence(after) !== LAST_SEQUENCE) return after;
    const remedy = "delete that directory, and write its keys again";
    throw new QuorateError(
      "refused",
      `ZooKeeper's counter for ${path} is used up, and transactions need it: ${remedy}`,
    );
  }

  private async add(change: KeyChange, all: readonly KeyChange[]): Promise<void> {
    if (change.type === "delete") {
      const { nodes } = await readNodes(this.session, change.keys);
      for (const node of nodes) {
        const key = keyOf(this.session, node.path);
        if (typeof change.keys !== "string" && key.startsWith(OWN_KEYS)) continue;
        this.delete(
          node,
          all.some((each) => each.type === "put" && each.key.startsWith(`${key}/`)),
        );
      }
      return;
    }
    const path = pathOf(this.session, change.key);
    const data = Buffer.from(bytesOfValue(change.value)).toString("latin1");
    const { session } = this;
    const above = parentOf(path)!;
    // The `sync` is needed because a lease's session may just have written the node through another server.
    const [, own, ofParent] = await session.callAll([sync(path), getAcl(path), getAcl(above)], READ);
    const node = guardedIn(path, own);
    if (node?.stat.ephemeralOwner === 0 && !this.isEphemeral) {
      this.operations.push(setData(path, data));
      return;
    }
    // A node can neither change its session nor become persistent, so an existing one is deleted and recreated.
    if (node !== undefined) this.operations.push(remove(path));
    const acl =
      node === undefined
        ? await aclBelow(session, guardedIn(above, ofParent) ?? (await directory(session, above)))
        : copyOfAcl(session, node);
    this.operations.push(create(path, { data, acl, flags: this.isEphemeral ? EPHEMERAL : 0 }));
  }

  private delete({ path, stat }: TreeNode, getsChild: boolean): void {
    this.deleted++;
    const isParent = getsChild || stat.numChildren > 0;
    // A node with children cannot be deleted. Clear its data instead, which turns it into a plain directory.
    this.operations.push(isParent ? setData(path, undefined) : remove(path));
  }
}

/** Returns the operations that fail if a child has been created in a directory since it had this state. */
function counterCheck(path: string, stat: Stat): readonly Operation[] {
  const child = childOf(path, "quorate-");
  return [create(child, { flags: SEQUENTIAL }), remove(child + nextSequence(stat))];
}
