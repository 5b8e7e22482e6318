/**
 * Changes of keys as one `multi`, in which ZooKeeper checks versions of nodes. The version of a node that was deleted and
 * created again can be the same as before. But it has a new place in the order of all children that its parent ever had, so the
 * `multi` also checks that the parent got no child: it creates one with a number, and deletes the one with the expected number.
 */

import { QuorateError } from "@quorate/calls";
import {
  check,
  childOf,
  Code,
  create,
  EPHEMERAL,
  multi,
  type Operation,
  parentOf,
  read,
  readFailure,
  readStat,
  remove,
  SEQUENTIAL,
  setData,
  type Stat,
  sync,
} from "@quorate/zookeeper/client";

import { Conflicts } from "../conflicts.ts";
import { bytesOfValue } from "../keys.ts";
import { isData } from "../queue.ts";
import type { Commit, Committed, Condition, KeyChange } from "../service.ts";
import type { EnsembleSession } from "./session.ts";
import {
  expectOk,
  isMissing,
  keyOf,
  pathOf,
  readNodes,
  readOne,
  refusal,
  type TreeNode,
} from "./tree.ts";

/** The longest request that servers accept by default. */
const MOST_BYTES = 1_048_575;
const READ = { mayRepeat: true };
/** Another client has changed a node between the reads and the `multi`. */
const RACES: ReadonlySet<number> = new Set([
  Code.noNode,
  Code.nodeExists,
  Code.badVersion,
  Code.notEmpty,
]);

/** @param isEphemeral - Whether the keys disappear with the session. */
export async function commit(
  session: EnsembleSession,
  changes: Commit,
  isEphemeral: boolean = false,
): Promise<Committed> {
  const conflicts = new Conflicts();
  for (;;) {
    const result = await new Attempt(session, isEphemeral).run(changes);
    if (result !== undefined) return result;
    await conflicts.wait();
  }
}

/** Creates a directory and those above it, if they are missing. */
export async function makeDirectory(session: EnsembleSession, path: string): Promise<void> {
  const { code } = await session.call(create(path, { data: null }), READ);
  if (code === Code.ok || code === Code.nodeExists) return;
  if (code !== Code.noNode) throw refusal(code);
  await makeDirectory(session, parentOf(path)!);
  await makeDirectory(session, path);
}

class Attempt {
  private readonly session: EnsembleSession;
  private readonly isEphemeral: boolean;
  private readonly operations: Operation[] = [];
  /** Directories that are checked, by path. */
  private readonly parents = new Map<string, Stat>();
  private deleted = 0;

  constructor(session: EnsembleSession, isEphemeral: boolean) {
    this.session = session;
    this.isEphemeral = isEphemeral;
  }

  /** Undefined if another client was faster. */
  async run({ changes, conditions = [], place }: Commit): Promise<Committed | undefined> {
    if (place !== undefined) this.operations.push(check(place.proof));
    for (const condition of conditions) {
      if (!(await this.require(condition))) return { type: "conflict" };
    }
    for (const [path, { cversion, numChildren }] of this.parents) {
      const child = childOf(path, "quorate-");
      const created = (cversion + numChildren) / 2;
      this.operations.push(
        create(child, { flags: SEQUENTIAL }),
        remove(`${child}${String(created).padStart(10, "0")}`),
      );
    }
    for (const change of changes) await this.add(change, changes);
    const request = multi(...this.operations);
    if (request.record.length > MOST_BYTES) {
      throw new QuorateError(
        "refused",
        `ZooKeeper accepts at most ${MOST_BYTES} bytes in one change`,
      );
    }
    const reply = await this.session.call(request, { mayRepeat: false });
    expectOk(reply);
    const failure = readFailure(reply.body);
    if (failure === undefined) {
      return { type: "committed", revision: reply.zxid, deleted: this.deleted };
    }
    if (place !== undefined && failure.index === 0) return { type: "lost" };
    if (!RACES.has(failure.code)) throw refusal(failure.code);
    return undefined;
  }

  /** Adds the checks of a condition. False if it does not hold. */
  private async require({ key, revision }: Condition): Promise<boolean> {
    const path = pathOf(this.session, key);
    const parent = parentOf(path)!;
    // Before the node is read, so that a later creation is noticed.
    if (!this.parents.has(parent)) this.parents.set(parent, await this.directory(parent));
    const node = await readOne(this.session, path);
    if (node !== undefined) this.operations.push(check(path, node.stat.version));
    return (node?.data === undefined ? 0 : node.stat.mzxid) === revision;
  }

  private async directory(path: string): Promise<Stat> {
    for (;;) {
      const [, found] = await this.session.callAll([sync(path), read("exists", path)], READ);
      if (!isMissing(found)) return readStat(found.body);
      await makeDirectory(this.session, path);
    }
  }

  private async add(change: KeyChange, all: readonly KeyChange[]): Promise<void> {
    if (change.type === "delete") {
      const { nodes } = await readNodes(this.session, change.keys);
      for (const node of nodes) {
        const key = keyOf(this.session, node.path);
        if (typeof change.keys !== "string" && !isData({ key })) continue;
        this.delete(
          node,
          all.some((each) => each.type === "put" && each.key.startsWith(`${key}/`)),
        );
      }
      return;
    }
    const path = pathOf(this.session, change.key);
    const data = Buffer.from(bytesOfValue(change.value)).toString("latin1");
    const node = await readOne(this.session, path);
    if (node !== undefined && !this.isEphemeral) {
      this.operations.push(setData(path, data));
      return;
    }
    // A node cannot pass to another session.
    if (node !== undefined) this.operations.push(remove(path));
    else await this.directory(parentOf(path)!);
    this.operations.push(create(path, { data, flags: this.isEphemeral ? EPHEMERAL : 0 }));
  }

  private delete({ path, stat }: TreeNode, getsChild: boolean): void {
    this.deleted++;
    const isParent = getsChild || stat.numChildren > 0;
    // A node with others below it becomes a directory.
    this.operations.push(isParent ? setData(path, undefined) : remove(path));
  }
}
