/**
 * Chooses which server's data a converted ensemble uses. Servers that were stopped under load have different last
 * transactions, but the founders of a cluster must begin with the same state. The state's id is in their cluster
 * identity, so only servers with equal states found one together. A server that sees a later state than its own
 * therefore fetches it, and starts again with that.
 *
 * **No committed write is lost.** A server's state is never earlier than its own files, and a cluster needs a majority
 * of the servers. So the cluster's state is at least as late as the files of a majority, one of which has every
 * committed transaction. A later state includes them all, because states are ordered as in ZooKeeper's own election.
 *
 * **Only one tree is served.** A server votes only after it has stored its cluster's identity (admission-A1), and from
 * then on it keeps its state. Two clusters that serve would need a server in common. The only exception is a cluster so
 * many of whose founders have left without a cluster identity that it can never elect a leader.
 *
 * A server changes its state only once it has the whole tree. If the holder of the latest state dies before anybody has
 * fetched it, the others simply choose among themselves. choice.fixture.ts tries every order of these steps.
 */

/** What a server has converted from ZooKeeper's files, or fetched from another server. */
export interface ConvertedState {
  /** The last transaction. */
  readonly zxid: number;
  /**
   * The epoch of the last leader that the server followed. It is later than the zxid's if that leader wrote nothing.
   */
  readonly epoch: number;
  /** A hash of the nodes and the sessions. */
  readonly hash: string;
}

export interface Situation {
  readonly own: ConvertedState;
  /** Number of participants in `zoo.cfg`. */
  readonly founders: number;
  /** Whether this server has stored the identity of a cluster. */
  readonly hasCluster: boolean;
  /** The servers whose disks are in that cluster identity, or else in this server's view of the founders. */
  readonly partners: readonly string[];
  /**
   * The states of the other participants that have answered, by name. They must have been asked after `partners` was
   * read, so that a partner with another state has given up its disk for certain.
   */
  readonly reports: ReadonlyMap<string, ConvertedState>;
}

/** Returns the state that a server should take in place of its own, or undefined if it should keep its own. */
export function chooseState({ own, founders, hasCluster, partners, reports }: Situation): ConvertedState | undefined {
  const states = [...reports.values()];
  const latest = states.toSorted(compareStates).at(-1);
  if (latest === undefined || compareStates(latest, own) <= 0) return undefined;
  const isOwn = (state: ConvertedState = own): boolean => compareStates(state, own) === 0;
  const staying = partners.filter((name) => isOwn(reports.get(name))).length;
  if (hasCluster) return 2 * staying > founders ? undefined : latest;
  // A majority that agrees needs no transfer, and should not yield to a single server whose files differ. But it cannot
  // found a cluster if a partner has left, because that takes the consent of every disk in the view.
  const isAgreed = 2 * (1 + states.filter((state) => isOwn(state)).length) > founders;
  return isAgreed && staying === partners.length ? undefined : latest;
}

/**
 * Orders states from the earliest to the latest. The epoch comes first, because a leader that has written nothing has
 * still discarded the transactions that only its predecessor had logged. The hash breaks ties, because ZooKeeper's
 * replicas can differ in details such as a `pzxid`.
 */
export function compareStates(a: ConvertedState, b: ConvertedState): number {
  return a.epoch - b.epoch || a.zxid - b.zxid || Number(a.hash > b.hash) - Number(a.hash < b.hash);
}
