/** Access control lists by number. Nodes with equal lists share one, which is removed with its last node. */

import { type Acl, aclKey, OPEN_ACL } from "./acl.ts";

interface SharedAcl {
  readonly acl: Acl;
  readonly number: number;
  nodes: number;
}

export class AclTable {
  /** The open list has number 0 and no reference count. */
  private readonly numbers = new Map<string, SharedAcl>();
  private readonly lists = new Map<number, SharedAcl>();
  private last = 0;

  /** Returns the number of a list and adds a reference. */
  retain(acl: Acl): number {
    const key = aclKey(acl);
    if (acl === OPEN_ACL || key === OPEN_KEY) return 0;
    let shared = this.numbers.get(key);
    if (shared === undefined) {
      shared = { acl, number: ++this.last, nodes: 0 };
      this.numbers.set(key, shared);
      this.lists.set(shared.number, shared);
    }
    shared.nodes++;
    return shared.number;
  }

  /** Removes a reference to a list. */
  release(number: number): void {
    const shared = this.lists.get(number);
    if (shared === undefined || --shared.nodes > 0) return;
    this.lists.delete(number);
    this.numbers.delete(aclKey(shared.acl));
  }

  at(number: number): Acl {
    return this.lists.get(number)?.acl ?? OPEN_ACL;
  }
}

const OPEN_KEY = aclKey(OPEN_ACL);
