/** Keeps track of each consensus group's leader, from the reports of all nodes. */

export class Leaders {
  /** The latest leader of each group that a node has mentioned, or undefined while the group has had none. */
  private readonly groups = new Map<string, { readonly leader: string; readonly term: number } | undefined>();

  /** Records a node's report, and returns whether it names a new leader. `leader` is null if the node knows none. */
  note(group: string, leader: string | null, term: number): boolean {
    const known = this.groups.getOrInsert(group, undefined);
    if (leader === null || (known !== undefined && known.term > term)) return false;
    // In Paxos, several nodes can claim to lead the same round. The one with the highest name wins.
    if (known?.term === term && leader <= known.leader) return false;
    this.groups.set(group, { leader, term });
    return true;
  }

  /** Whether every group has had a leader. */
  get areElected(): boolean {
    return [...this.groups.values()].every((known) => known !== undefined);
  }

  /** Returns the leader's name for each group that has had one. */
  byGroup(): ReadonlyMap<string, string> {
    return new Map([...this.groups].flatMap(([group, known]) => (known ? [[group, known.leader]] : [])));
  }
}
