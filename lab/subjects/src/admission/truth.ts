/**
 * What is really the case in a run, which no node can know: which cluster is the first, what its groups have committed,
 * and which volumes still hold their votes. The operator asks it which faults are within the protocol's claims, and the
 * workload asks it what the nodes should have concluded.
 */

import {
  type Configuration,
  type Entry,
  type Index,
  initialConfiguration,
  isQuorum,
  type VirtualLog,
} from "@quorate/consensus";
import { type ClusterIdentity, isVacancy, listedId, nameOf, type PersistentState } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";

import type { Site, Volume } from "./site.ts";

interface Known {
  readonly configuration: Configuration;
  readonly index: Index;
}

export class Truth {
  /** The sites of the cluster under test. `twins` has those for copies and foreign nodes. */
  readonly sites: readonly Site[];
  readonly twins: readonly Site[];
  /** The id of the first cluster that has had a leader since the operator last gave one up, or "". */
  first = "";
  /** The ids of the clusters that the operator has given up, by a restore, a recovery or a roll-back of all volumes. */
  readonly former: Set<string> = new Set();
  /** What each group of the first cluster has committed. The entry with the index 1 comes first. */
  readonly entries: Map<number, Entry[]> = new Map();
  /** For each group, the first configuration of the first volume that has committed something in it. */
  readonly beginnings: Map<number, Configuration> = new Map();
  /** The members that the operator wants to be learners. */
  readonly learners: Set<NodeId> = new Set();
  /** The members that the operator wants the cluster to have, by name. */
  readonly members: Map<NodeId, Site> = new Map();
  /** The latest committed configuration of each of the first cluster's groups. */
  readonly committed: Map<number, Known> = new Map();
  /** Whether the operator has left enough founders empty for a second cluster, which the rules then cannot prevent. */
  mayFoundAgain = false;
  /** Whether the first cluster has lost its majority for good. */
  isBeyondRepair = false;
  /** The configurations that some log has had in force, and that may still be needed for a decision. */
  private inForce: (Known & { readonly group: number })[] = [];

  constructor(all: readonly Site[]) {
    this.sites = all.filter(({ isTwin }) => !isTwin);
    this.twins = all.filter(({ isTwin }) => isTwin);
    for (const site of this.sites) if (site.settings !== undefined) this.members.set(site.settings.name, site);
  }

  /** Forgets the first cluster, so that the next one to have a leader takes its place. */
  giveUp(): void {
    this.former.add(this.first);
    this.first = "";
    this.inForce = [];
    for (const each of [this.committed, this.entries, this.beginnings, this.learners]) each.clear();
  }

  /** Whether a cluster has been given up, and its successor has not had a leader yet. */
  get isBetweenClusters(): boolean {
    return this.first === "" && this.former.size > 0;
  }

  /** Takes note of the configuration of a running log of the first cluster. */
  observe(group: number, { configuration, configurationIndex: index, commitIndex }: VirtualLog): void {
    if (index <= (this.committed.get(group)?.index ?? -1) || configuration.voters.length === 0) return;
    if (Math.max(index, 1) <= commitIndex) this.committed.set(group, { configuration, index });
    if (!this.inForce.some((each) => each.configuration === configuration)) {
      this.inForce.push({ group, configuration, index });
    }
  }

  /**
   * Returns the configurations that may still be needed. In Multi-Paxos, a configuration is needed until the members of
   * the next one know that the change is committed.
   */
  private get needed(): readonly Configuration[] {
    this.inForce = this.inForce.filter(({ group, index, configuration }) => {
      const latest = this.committed.get(group);
      if (latest === undefined || index > latest.index || configuration === latest.configuration) return true;
      const knows = (id: NodeId): boolean =>
        (this.members.get(nameOf(id))?.volume.committed.get(group) ?? 0) >= latest.index;
      return !isQuorum(latest.configuration, knows);
    });
    return [...this.inForce.map(({ configuration }) => configuration), ...this.proposed];
  }

  /** The first configurations that members have proposed for groups which have committed nothing yet (admission-A7). */
  get proposed(): readonly Configuration[] {
    const pages = [...this.members.values()].flatMap(({ volume }) => volume.admissionState ?? []);
    const memberships = pages.flatMap((admissionState) =>
      admissionState.cluster?.id === this.first ? admissionState.memberships : [],
    );
    return memberships.filter(({ group }) => !this.committed.has(group)).map(({ initial }) => initial);
  }

  /** Whether every group has committed the members that the operator wants. */
  get isSettled(): boolean {
    return [...this.committed.values()].every(({ configuration: { voters, learners, promotable, outgoing } }) => {
      const ids = [...voters, ...learners];
      const isWanted = (id: NodeId): boolean => {
        const isLearner = learners.includes(id) && !promotable.includes(id);
        return this.members.has(nameOf(id)) && isLearner === this.learners.has(nameOf(id));
      };
      return outgoing.length === 0 && ids.length === this.members.size && ids.every(isWanted);
    });
  }

  /**
   * The cluster identities that may still matter: that of the first cluster, or all of them while none has had a
   * leader.
   */
  get clusters(): readonly ClusterIdentity[] {
    const all = this.sites
      .flatMap(({ volume }) => volume.admissionState?.cluster ?? [])
      .filter(({ id }) => !this.former.has(id));
    return this.first === "" ? all : all.filter(({ id }) => id === this.first).slice(0, 1);
  }

  /**
   * Whether the cluster would still have a majority of intact volumes without those at `lost`, in every configuration
   * that is in force or is about to be.
   */
  survives(cluster: ClusterIdentity, lost: readonly Site[]): boolean {
    const isIntact = (id: NodeId): boolean => {
      const site = this.members.get(nameOf(id));
      if (site === undefined || lost.includes(site) || !site.volume.isIntact) return false;
      return idOf(site.volume, cluster) === id && this.isAdmitted(id);
    };
    const known = this.needed;
    const wanted = (ids: readonly NodeId[]): readonly NodeId[] => {
      return ids.filter((id) => this.members.has(nameOf(id)) && !this.learners.has(nameOf(id)));
    };
    return (known.length > 0 ? known : [initialConfiguration({ voters: cluster.founders })]).every((configuration) => {
      const { voters, learners, promotable } = configuration;
      // A learner that has a disk may be promoted at any moment, even if it has just lost that disk.
      const rising = learners.filter((id) => promotable.includes(id) || !this.learners.has(nameOf(id)));
      const admitted = rising.filter((id) => (id !== nameOf(id) || !promotable.includes(id)) && !isVacancy(id));
      const coming = [voters, wanted(voters)].flatMap((ids) => [ids].concat(admitted.map((id) => ids.concat(id))));
      return (
        isQuorum(configuration, isIntact) && coming.every((ids) => isQuorum({ voters: ids, outgoing: [] }, isIntact))
      );
    });
  }

  /** Whether a cluster identity has lost its majority before any cluster has had a leader. */
  isStillborn(cluster: ClusterIdentity): boolean {
    return this.first === "" && !this.survives(cluster, []);
  }

  /**
   * Whether every group has admitted a disk. Until then, one of them may yet commit an earlier disk of the same member.
   */
  isAdmitted(id: NodeId): boolean {
    return [...this.committed.values()].every(
      ({ configuration }) => (listedId(configuration, nameOf(id)) ?? id) === id,
    );
  }

  /** Whether enough founders would be empty to found a cluster, if the volume at `wiped` were empty too. */
  couldFound(wiped?: Site): boolean {
    const empty = this.sites.filter((site) => {
      const { settings, volume } = site;
      const isEmpty = site === wiped || (!volume.isJoiner && !this.clusters.some((each) => belongs(volume, each)));
      return isEmpty && settings?.founders.includes(settings.name) === true;
    });
    const { founders = [], founding } = empty[0]?.settings ?? {};
    return empty.length > (founding === "majority" ? founders.length / 2 : Math.max(0, founders.length - 1));
  }

  /** Whether a member has stored the proof that a copy is outdated: a later state of its disk, or a later disk. */
  isRefutedBy(copy: Volume, member: Pick<Site, "volume">): boolean {
    const [copied, admissionState] = [copy.admissionState, member.volume.admissionState];
    if (copied === undefined || admissionState?.cluster?.id !== this.first) return false;
    const { directory, runCount } = copied.disk;
    const hasSeenLater = admissionState.lastSeen.some(({ diskId, progress }) => {
      if (diskId !== copied.diskId || progress.directory !== directory) return false;
      return progress.runCount > runCount || (progress.runCount === runCount && progress.position > copy.log.length);
    });
    // A member forgets the last seen positions of a disk that no group lists.
    const isListed = admissionState.memberships.some(
      ({ configuration }) => listedId(configuration, copied.name) === copied.diskId,
    );
    return (hasSeenLater && isListed) || (copied.isAdmitted && listsLater(admissionState, copied));
  }
}

function belongs({ admissionState }: Volume, cluster: ClusterIdentity): boolean {
  return admissionState?.cluster?.id === cluster.id;
}

/**
 * Returns the id under which a volume votes in a cluster. A founder has one even before it has heard of the cluster
 * identity.
 */
function idOf(volume: Volume, cluster: ClusterIdentity): NodeId | undefined {
  const { admissionState } = volume;
  if (admissionState?.cluster !== undefined) return belongs(volume, cluster) ? admissionState.diskId : undefined;
  return cluster.disks.find(({ directory }) => directory === admissionState?.disk.directory)?.name;
}

function listsLater({ memberships }: PersistentState, { name, diskId }: PersistentState): boolean {
  return memberships.every(({ configuration }) => (listedId(configuration, name) ?? "") > diskId);
}
