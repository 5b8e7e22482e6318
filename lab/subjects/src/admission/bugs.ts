/** Planted bugs for the admission process. Each is a subclass of the production class with one change. */

import { type Configuration, initialConfiguration, members } from "@quorate/consensus";
import {
  Admission,
  type AdmissionConfig,
  type AdmissionMessage,
  type AdmissionVocabulary,
  type DiskReport,
  type ClusterIdentity,
  listedId,
  NO_ORIGIN,
  type Mismatch,
  type PersistentState,
  type Report,
  type ResumePlan,
  type StopReason,
} from "@quorate/consensus/admission";
import type { Context, NodeId } from "@quorate/kernel";
import type { Bug, Settings } from "@quorate/lab";

import type { Software } from "./host.ts";

type Ctx = Context<AdmissionVocabulary>;

/** Planted bug: an empty founder concludes from its settings that it may found, and waits for no operator. */
class FoundsWithoutInit extends Admission {
  constructor(config: AdmissionConfig) {
    super({ ...config, founding: "all" });
  }
}

class MajorityFounds extends Admission {
  protected override areEnoughFounders(_ctx: Ctx, present: number): boolean {
    return 2 * present > this.config.founders.length;
  }
}

class FoundsWithoutAgreement extends Admission {
  protected override haveFoundersAgreed(): boolean {
    return true;
  }
}

class IdFromNames extends Admission {
  protected override change(changes: Partial<PersistentState>): void {
    const { cluster } = changes;
    super.change(cluster ? { ...changes, cluster: { ...cluster, id: cluster.founders.join() } } : changes);
  }
}

class JoinsAnyCluster extends Admission {
  protected override hasSameAddresses(): boolean {
    return true;
  }

  protected override mismatchWith(report: Report): ReturnType<Admission["mismatchWith"]> {
    const mismatch = super.mismatchWith(report);
    return mismatch === "otherMembers" ? undefined : mismatch;
  }
}

/** Planted bug: an empty disk goes on under the id that the log has for its member. */
class VotesBeforeAdmitted extends Admission {
  protected override updateDiskId(ctx: Ctx, cluster: ClusterIdentity): void {
    const { name, diskId, memberships } = this.state;
    if (diskId === "") this.change({ diskId: listedId(memberships[0]!.configuration, name) ?? "", isAdmitted: true });
    super.updateDiskId(ctx, cluster);
  }
}

/** Planted bug: a quarantined disk that has not been admitted draws another id whenever a vacancy follows its own. */
class QuarantinedDrawsIds extends Admission {
  private isUpdating = false;

  protected override updateDiskId(ctx: Ctx, cluster: ClusterIdentity): void {
    this.isUpdating = true;
    super.updateDiskId(ctx, cluster);
    this.isUpdating = false;
  }

  protected override get isQuarantined(): boolean {
    return !this.isUpdating && super.isQuarantined;
  }
}

class VerifiesWithoutChallenge extends Admission {
  override onMessage(ctx: Ctx, from: NodeId, message: AdmissionMessage): void {
    const echo = this.peers.get(from)?.challenge ?? "";
    super.onMessage(ctx, from, message.type === "report" ? { ...message, echo } : message);
  }
}

/** Planted bug: records that it has met a disk, but not how far that disk writes afterwards. */
class IgnoresPositions extends Admission {
  protected override mismatchWith(report: Report): Mismatch | undefined {
    return super.mismatchWith({ ...report, earlier: report.earlier.map((run) => ({ ...run, position: Infinity })) });
  }
}

class NeverQuarantined extends Admission {
  protected override noticeLostData(): void {}
}

/**
 * Planted bug: quarantines itself if anybody at a member's address knows another disk under its id, even a foreign
 * node.
 */
class TrustsAnyReporter extends Admission {
  protected override noticeLostData(): void {
    const { diskId, disk, quarantine } = this.state;
    const reporter = this.reports.find(({ lastSeen }) => {
      return lastSeen.some((each) => each.diskId === diskId && each.progress.directory !== disk.directory);
    });
    if (reporter !== undefined && quarantine === undefined)
      this.change({ quarantine: { type: "outdated", peer: reporter.name } });
    super.noticeLostData();
  }
}

class IgnoresNewMembers extends Admission {
  protected override isNewMember(): boolean {
    return false;
  }
}

class AcceptsAnybody extends Admission {
  protected override accept(...[peer, report]: Parameters<Admission["accept"]>): void {
    super.accept(peer, report, report.cluster !== undefined && this.state.cluster !== undefined);
  }
}

class BeginsWithFounders extends Admission {
  protected override membersOfNewGroup(): Configuration {
    return initialConfiguration({ voters: this.state.cluster!.founders });
  }
}

class BeginsWithoutAgreement extends Admission {
  protected override doVotersAgree(): boolean {
    return true;
  }
}

class NeverYields extends Admission {
  protected override yieldToOlder(): void {}
}

class YieldsToAnyCluster extends Admission {
  protected override yieldToOlder(own: ClusterIdentity): void {
    super.yieldToOlder({ ...own, disks: own.disks.map((disk) => ({ ...disk, sinceMs: Infinity })) });
  }
}

class LeaderReplacesAlone extends Admission {
  protected override hasMajoritySupport(): boolean {
    return true;
  }
}

class SetsAsideAtOnce extends Admission {
  protected override stopReason(ctx: Ctx): StopReason | undefined {
    const stopReason = super.stopReason(ctx);
    return stopReason?.type === "outdated" ? { type: "diskReplaced" } : stopReason;
  }
}

class KeepsAllLastSeen extends Admission {
  protected override change(changes: Partial<PersistentState>): void {
    const { lastSeen = this.state.lastSeen } = changes;
    const listed = new Set(this.state.memberships.flatMap(({ configuration }) => members(configuration)));
    const gone = this.state.lastSeen.filter(({ diskId }) => {
      return !listed.has(diskId) && !lastSeen.some((each) => each.diskId === diskId);
    });
    super.change({ ...changes, lastSeen: [...lastSeen, ...gone] });
  }
}

/** Planted bug: founders compare their members, but not what they begin with. */
class FoundsWithAnyState extends Admission {
  protected override mismatchWith(report: Report): Mismatch | undefined {
    return super.mismatchWith({ ...report, origin: this.config.origin });
  }
}

class JoinsWithAnyState extends Admission {
  protected override mismatchWith(report: Report): Mismatch | undefined {
    const mismatch = super.mismatchWith(report);
    return mismatch === "otherState" && report.cluster !== undefined ? undefined : mismatch;
  }
}

/** Planted bug: an empty disk stays with the first cluster that it hears from, even if that has been restored since. */
class StaysWithFirstOffer extends Admission {
  protected override yieldToOlder(own: ClusterIdentity): void {
    if (this.state.isAdmitted) super.yieldToOlder(own);
  }
}

class RestoredClusterYields extends Admission {
  protected override yieldToOlder(own: ClusterIdentity): void {
    super.yieldToOlder({ ...own, origin: NO_ORIGIN });
  }
}

class IgnoresSuccessor extends Admission {
  protected override yieldToSuccessor(): void {}
}

/** Planted bug: a restart makes a node forget that its cluster was replaced. */
class ForgetsSuccessor extends Admission {
  override recover(state: PersistentState): void {
    super.recover(state.quarantine?.type === "clusterReplaced" ? { ...state, quarantine: undefined } : state);
  }
}

class WaitsForLearners extends Admission {
  protected override doVotersAgree(): boolean {
    const { learners } = this.membersOfNewGroup();
    return super.doVotersAgree() && learners.every((id) => this.trusted.some(({ diskId }) => diskId === id));
  }
}

/** Planted bug: counts a voter that is absent as one that is quarantined, has an empty log, and agrees to anything. */
class ResumesWithoutVoter extends Admission {
  protected override planAmong(nodes: readonly DiskReport[]): ResumePlan | undefined {
    const absent = this.voters.filter((id) => !nodes.some(({ diskId }) => diskId === id));
    const imagined = absent.map((diskId) => ({
      ...this.state,
      lastSeen: [],
      diskId,
      run: "",
      isQuarantined: true,
      end: { term: 0, index: 0 },
      memberships: [],
    }));
    const plan = nodes.some(({ isQuarantined }) => isQuarantined)
      ? super.planAmong([...nodes, ...imagined])
      : undefined;
    return plan && { ...plan, voters: plan.voters.filter((id) => !absent.includes(id)) };
  }
}

class ResumesFromShortestLog extends Admission {
  protected override planAmong(nodes: readonly DiskReport[]): ResumePlan | undefined {
    return super.planAmong(nodes.map(({ end, ...node }) => ({ ...node, end: end && { term: 0, index: -end.index } })));
  }
}

/** Planted bug: resumes as soon as one disk is quarantined, although the others are a majority. */
class ResumesWithMajority extends Admission {
  protected override planAmong(nodes: readonly DiskReport[]): ResumePlan | undefined {
    const isQuarantined = nodes.some((node) => node.isQuarantined);
    return super.planAmong(nodes.map((node) => ({ ...node, isQuarantined })));
  }
}

class ResumesOnOwnWord extends Admission {
  protected override haveAllApproved(): boolean {
    return true;
  }
}

class IgnoresFork extends Admission {
  protected override planAmong(nodes: readonly DiskReport[]): ResumePlan | undefined {
    return super.planAmong(nodes.map((node) => ({ ...node, leaderRunMs: 0 })));
  }
}

class IgnoresDivergence extends Admission {
  protected override change(changes: Partial<PersistentState>): void {
    if (changes.quarantine?.peer !== this.state.name) super.change(changes);
  }
}

class ResumesUnasked extends Admission {
  constructor(config: AdmissionConfig) {
    super({ ...config, resumesUnasked: true });
  }
}

export interface AdmissionMutant {
  readonly bug: Bug;
  readonly Admission: Software["Admission"];
}

/** Only the faults that a bug needs are switched on, so that the others do not get in its way. */
const PLAIN: Settings = {
  nodes: 3,
  founding: 1,
  answers: 1,
  losses: 0,
  changes: 0,
  twins: 0,
  refounds: 0,
  disasters: 0,
  unasked: 1,
  actionMs: 100,
};

function planted(
  name: string,
  sentence: string,
  breaks: readonly string[],
  Mutant: Software["Admission"],
  settings: Settings,
  scenarios: readonly string[] = ["calm"],
): AdmissionMutant {
  const invariants = breaks.map((each) => (each === "liveness" ? each : `admission-${each}`));
  return {
    bug: { name, sentence, breaks: invariants, scenarios, settings: { ...PLAIN, ...settings } },
    Admission: Mutant,
  };
}

export const admissionBugs: readonly AdmissionMutant[] = [
  planted(
    "sole-founder-founds-again",
    "with the rule init, only an operator lets an empty disk found a cluster (admission-A1)",
    ["I1"],
    FoundsWithoutInit,
    { nodes: 1, founding: 0, losses: 1, changes: 1 },
  ),
  planted(
    "majority-founds-again",
    "with the rule all, every founder must be present and empty (admission-A1)",
    ["I1"],
    MajorityFounds,
    { losses: 1, changes: 1 },
    ["partitions"],
  ),
  planted(
    "founds-without-agreement",
    "a founder decides only on a view that all disks in it have reported (admission-A1)",
    ["I1", "liveness"],
    FoundsWithoutAgreement,
    { founding: 0, losses: 1 },
    ["partitions"],
  ),
  planted("id-from-names", "a cluster's id is random (admission-A1)", ["I5", "I6"], IdFromNames, {
    losses: 1,
    twins: 2,
  }),
  planted(
    "joins-any-cluster",
    "an empty disk joins only a cluster that has a member at a known address (admission-A2)",
    ["I5"],
    JoinsAnyCluster,
    { losses: 1, twins: 2 },
  ),
  planted(
    "votes-before-admitted",
    "a new disk votes only under an id of its own that the log has committed (admission-A3)",
    ["I3"],
    VotesBeforeAdmitted,
    { losses: 1 },
  ),
  planted(
    "quarantined-draws-ids",
    "a quarantined disk keeps its id (admission-A3)",
    ["liveness"],
    QuarantinedDrawsIds,
    { losses: 2 },
  ),
  planted(
    "verifies-without-challenge",
    "a node is verified only after it has echoed a challenge (admission-A4)",
    ["I5", "I6"],
    VerifiesWithoutChallenge,
    { twins: 1 },
  ),
  planted(
    "ignores-positions",
    "a member refuses a disk whose log is shorter than it has seen (admission-A5)",
    ["I5", "I6"],
    IgnoresPositions,
    { losses: 2, twins: 1 },
  ),
  planted(
    "never-quarantined",
    "a disk that is behind its last seen position is quarantined, so that it can be replaced (admission-A5)",
    ["liveness"],
    NeverQuarantined,
    { losses: 2, actionMs: 300 },
  ),
  planted(
    "trusts-any-reporter",
    "only a member of its own cluster can tell a disk that it is outdated (admission-A5)",
    ["I6"],
    TrustsAnyReporter,
    { twins: 2 },
  ),
  planted(
    "ignores-new-members",
    "a node without a leader trusts the members that were added while it was away (admission-A5)",
    ["liveness"],
    IgnoresNewMembers,
    { changes: 1, actionMs: 300 },
  ),
  planted(
    "accepts-anybody",
    "a node accepts only the disks of its own cluster that have lost nothing (admission-A6)",
    ["I5"],
    AcceptsAnybody,
    { losses: 2, twins: 1 },
  ),
  planted(
    "begins-with-founders",
    "a new group begins with the present members (admission-A7)",
    ["liveness"],
    BeginsWithFounders,
    { losses: 1, changes: 1 },
  ),
  planted(
    "begins-without-agreement",
    "a voter begins a group only when all voters have reported the same memberships (admission-A7)",
    ["I4", "I2"],
    BeginsWithoutAgreement,
    { losses: 1, changes: 1 },
    ["partitions"],
  ),
  planted(
    "second-cluster-goes-on",
    "a second cluster stops when it meets the first (admission-A8)",
    ["liveness"],
    NeverYields,
    { founding: 2, refounds: 2 },
  ),
  planted("older-cluster-yields", "only the younger of two clusters stops (admission-A8)", ["I6"], YieldsToAnyCluster, {
    founding: 2,
    refounds: 2,
  }),
  planted(
    "leader-replaces-alone",
    "a disk is replaced only if a majority finds another at its address (admission-A9)",
    ["I6"],
    LeaderReplacesAlone,
    { twins: 1 },
  ),
  planted(
    "sets-aside-on-one-word",
    "data is set aside only when every group has committed its replacement (admission-A9)",
    ["I7"],
    SetsAsideAtOnce,
    { losses: 2 },
  ),
  planted(
    "keeps-all-last-seen",
    "a member forgets the disks that have been replaced (admission-A3)",
    ["I8"],
    KeepsAllLastSeen,
    { losses: 1 },
  ),
  planted(
    "founds-with-any-state",
    "founders with different initial states do not agree (admission-A1)",
    ["I9"],
    FoundsWithAnyState,
    { disasters: 1 },
  ),
  planted(
    "joins-with-any-state",
    "a restored disk joins only a cluster that began with its state (admission-A2)",
    ["I9"],
    JoinsWithAnyState,
    { disasters: 1 },
  ),
  planted(
    "stays-with-first-offer",
    "an empty disk prefers a restored cluster to what is left of the old one (admission-A2)",
    ["liveness"],
    StaysWithFirstOffer,
    { nodes: 4, losses: 1, disasters: 1 },
  ),
  planted(
    "waits-for-learners",
    "a new group begins although a learner is down (admission-A7)",
    ["liveness"],
    WaitsForLearners,
    { changes: 2, actionMs: 300 },
  ),
  planted(
    "restored-cluster-yields",
    "a restored cluster does not yield to the older one (admission-A8)",
    ["I6", "liveness"],
    RestoredClusterYields,
    { disasters: 1 },
  ),
  planted(
    "ignores-successor",
    "the members of a cluster that was replaced stop when they meet its successor (admission-A10)",
    ["liveness"],
    IgnoresSuccessor,
    { disasters: 1 },
  ),
  planted(
    "forgets-successor",
    "a disk stores that its cluster was replaced (admission-A10)",
    ["I11"],
    ForgetsSuccessor,
    { disasters: 1 },
  ),
  planted(
    "resumes-without-voter",
    "a cluster resumes only when every voter is present (admission-A11)",
    ["I10"],
    ResumesWithoutVoter,
    { disasters: 2 },
  ),
  planted(
    "resumes-from-shortest-log",
    "a cluster resumes from the latest log (admission-A11)",
    ["I2"],
    ResumesFromShortestLog,
    { disasters: 2 },
  ),
  planted(
    "resumes-with-majority",
    "a cluster resumes only if the quarantined disks leave no majority (admission-A11)",
    ["I10"],
    ResumesWithMajority,
    { losses: 2 },
    ["partitions"],
  ),
  planted(
    "resumes-on-own-word",
    "the source acts only when all voters have approved its plan (admission-A11)",
    ["I10", "I6"],
    ResumesOnOwnWord,
    { nodes: 2, twins: 1 },
  ),
  planted(
    "resumes-unasked",
    "a cluster resumes only when an operator says so, unless its settings allow it (admission-A11)",
    ["I10"],
    ResumesUnasked,
    { disasters: 2, unasked: 0 },
  ),
  planted(
    "ignores-fork",
    "the source is a disk that has served since the restore (admission-A11)",
    ["detected-fork"],
    IgnoresFork,
    { disasters: 4, actionMs: 300 },
  ),
  planted(
    "ignores-divergence",
    "a disk is quarantined if its leader contradicts its committed entries (admission-A5)",
    ["liveness"],
    IgnoresDivergence,
    { disasters: 4, actionMs: 300 },
  ),
];
