/** Planted bugs for the admission process. Each is a subclass of the production class with one change. */

import { type Configuration, initialConfiguration, members } from "@quorate/consensus";
import {
  Admission,
  type AdmissionConfig,
  type AdmissionMessage,
  type AdmissionVocabulary,
  type Attendee,
  type Charter,
  listedId,
  NO_ORIGIN,
  type Objection,
  type Page,
  type Report,
  type Roll,
  type Verdict,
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
  protected override change(changes: Partial<Page>): void {
    const { charter } = changes;
    super.change(charter ? { ...changes, charter: { ...charter, id: charter.founders.join() } } : changes);
  }
}

class JoinsAnyCluster extends Admission {
  protected override hasSameAddresses(): boolean {
    return true;
  }
}

/** Planted bug: an empty disk goes on under the id that the log has for its member. */
class VotesBeforeEntered extends Admission {
  protected override enter(ctx: Ctx, charter: Charter): void {
    const { name, diskId, rosters } = this.page;
    if (diskId === "") this.change({ diskId: listedId(rosters[0]!.configuration, name) ?? "", isEntered: true });
    super.enter(ctx, charter);
  }
}

/** Planted bug: a disk that abstains, and has not been entered, draws another id whenever a vacancy follows its own. */
class AbstainerDrawsIds extends Admission {
  private isEntering = false;

  protected override enter(ctx: Ctx, charter: Charter): void {
    this.isEntering = true;
    super.enter(ctx, charter);
    this.isEntering = false;
  }

  protected override get abstains(): boolean {
    return !this.isEntering && super.abstains;
  }
}

class BelievesWithoutChallenge extends Admission {
  override onMessage(ctx: Ctx, from: NodeId, message: AdmissionMessage): void {
    const echo = this.peers.get(from)?.challenge ?? "";
    super.onMessage(ctx, from, message.type === "report" ? { ...message, echo } : message);
  }
}

/** Planted bug: records that it has met a disk, but not how far that disk writes afterwards. */
class IgnoresPositions extends Admission {
  protected override objectionTo(report: Report): Objection | undefined {
    return super.objectionTo({ ...report, earlier: report.earlier.map((run) => ({ ...run, position: Infinity })) });
  }
}

class NeverAbstains extends Admission {
  protected override noticeLostData(): void {}
}

/** Planted bug: abstains if anybody at a member's address knows another disk under its id, even a stranger. */
class BelievesAnyWitness extends Admission {
  protected override noticeLostData(): void {
    const { diskId, disk, ban } = this.page;
    const witness = this.reports.find(({ sightings }) => {
      return sightings.some((each) => each.diskId === diskId && each.state.directory !== disk.directory);
    });
    if (witness !== undefined && ban === undefined) this.change({ ban: { type: "outdated", peer: witness.name } });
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
    super.accept(peer, report, report.charter !== undefined && this.page.charter !== undefined);
  }
}

class BeginsWithFounders extends Admission {
  protected override membersOfNewGroup(): Configuration {
    return initialConfiguration({ voters: this.page.charter!.founders });
  }
}

class BeginsWithoutAgreement extends Admission {
  protected override haveVotersSameRosters(): boolean {
    return true;
  }
}

class NeverYields extends Admission {
  protected override yieldToOlder(): void {}
}

class YieldsToAnyCluster extends Admission {
  protected override yieldToOlder(own: Charter): void {
    super.yieldToOlder({ ...own, disks: own.disks.map((disk) => ({ ...disk, sinceMs: Infinity })) });
  }
}

class LeaderReplacesAlone extends Admission {
  protected override isSeconded(): boolean {
    return true;
  }
}

class SetsAsideAtOnce extends Admission {
  protected override verdict(ctx: Ctx): Verdict | undefined {
    const verdict = super.verdict(ctx);
    return verdict?.type === "outdated" ? { type: "replaced" } : verdict;
  }
}

class KeepsAllSightings extends Admission {
  protected override change(changes: Partial<Page>): void {
    const { sightings = this.page.sightings } = changes;
    const listed = new Set(this.page.rosters.flatMap(({ configuration }) => members(configuration)));
    const gone = this.page.sightings.filter(({ diskId }) => {
      return !listed.has(diskId) && !sightings.some((each) => each.diskId === diskId);
    });
    super.change({ ...changes, sightings: [...sightings, ...gone] });
  }
}

/** Planted bug: founders compare their members, but not what they begin with. */
class FoundsWithAnyState extends Admission {
  protected override objectionTo(report: Report): Objection | undefined {
    return super.objectionTo({ ...report, origin: this.config.origin });
  }
}

class JoinsWithAnyState extends Admission {
  protected override objectionTo(report: Report): Objection | undefined {
    const objection = super.objectionTo(report);
    return objection === "otherState" && report.charter !== undefined ? undefined : objection;
  }
}

/** Planted bug: an empty disk stays with the first cluster that it hears from, even if that has been restored since. */
class StaysWithFirstOffer extends Admission {
  protected override yieldToOlder(own: Charter): void {
    if (this.page.isEntered) super.yieldToOlder(own);
  }
}

class RestoredClusterYields extends Admission {
  protected override yieldToOlder(own: Charter): void {
    super.yieldToOlder({ ...own, origin: NO_ORIGIN });
  }
}

class IgnoresSuccessor extends Admission {
  protected override yieldToSuccessor(): void {}
}

/** Planted bug: a restart makes a node forget that its cluster was replaced. */
class ForgetsSuccessor extends Admission {
  override recover(page: Page): void {
    super.recover(page.ban?.type === "retired" ? { ...page, ban: undefined } : page);
  }
}

class WaitsForLearners extends Admission {
  protected override haveVotersSameRosters(): boolean {
    const { learners } = this.membersOfNewGroup();
    return super.haveVotersSameRosters() && learners.every((id) => this.fellows.some(({ diskId }) => diskId === id));
  }
}

/** Planted bug: counts a voter that is absent as one that abstains, has an empty log, and agrees to anything. */
class ResumesWithoutVoter extends Admission {
  protected override rollAmong(nodes: readonly Attendee[]): Roll | undefined {
    const absent = this.voters.filter((id) => !nodes.some(({ diskId }) => diskId === id));
    const imagined = absent.map((diskId) => ({
      ...this.page,
      sightings: [],
      diskId,
      run: "",
      abstains: true,
      end: { term: 0, index: 0 },
      rosters: [],
    }));
    const roll = nodes.some(({ abstains }) => abstains) ? super.rollAmong([...nodes, ...imagined]) : undefined;
    return roll && { ...roll, voters: roll.voters.filter((id) => !absent.includes(id)) };
  }
}

class ResumesFromShortestLog extends Admission {
  protected override rollAmong(nodes: readonly Attendee[]): Roll | undefined {
    return super.rollAmong(nodes.map(({ end, ...node }) => ({ ...node, end: end && { term: 0, index: -end.index } })));
  }
}

/** Planted bug: resumes as soon as one disk abstains, although the others are a majority. */
class ResumesWithMajority extends Admission {
  protected override rollAmong(nodes: readonly Attendee[]): Roll | undefined {
    const abstains = nodes.some((node) => node.abstains);
    return super.rollAmong(nodes.map((node) => ({ ...node, abstains })));
  }
}

class ResumesOnOwnWord extends Admission {
  protected override haveAllVoted(): boolean {
    return true;
  }
}

class IgnoresFork extends Admission {
  protected override rollAmong(nodes: readonly Attendee[]): Roll | undefined {
    return super.rollAmong(nodes.map((node) => ({ ...node, ledRunMs: 0 })));
  }
}

class IgnoresDivergence extends Admission {
  protected override change(changes: Partial<Page>): void {
    if (changes.ban?.peer !== this.page.name) super.change(changes);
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
  deedMs: 100,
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
    "votes-before-entered",
    "a new disk votes only under an id of its own that the log has committed (admission-A3)",
    ["I3"],
    VotesBeforeEntered,
    { losses: 1 },
  ),
  planted("abstainer-draws-ids", "a disk that abstains keeps its id (admission-A3)", ["liveness"], AbstainerDrawsIds, {
    losses: 2,
  }),
  planted(
    "believes-without-challenge",
    "a node is believed only after it has echoed a challenge (admission-A4)",
    ["I5", "I6"],
    BelievesWithoutChallenge,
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
    "never-abstains",
    "a disk that is behind a member's record abstains, so that it can be replaced (admission-A5)",
    ["liveness"],
    NeverAbstains,
    { losses: 2, deedMs: 300 },
  ),
  planted(
    "believes-any-witness",
    "only a member of its own cluster can tell a disk that it is outdated (admission-A5)",
    ["I6"],
    BelievesAnyWitness,
    { twins: 2 },
  ),
  planted(
    "ignores-new-members",
    "a node without a leader believes the members that were added while it was away (admission-A5)",
    ["liveness"],
    IgnoresNewMembers,
    { changes: 1, deedMs: 300 },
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
    "a voter begins a group only when all voters have reported the same rosters (admission-A7)",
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
    "keeps-all-sightings",
    "a member forgets the disks that have been replaced (admission-A3)",
    ["I8"],
    KeepsAllSightings,
    { losses: 1 },
  ),
  planted(
    "founds-with-any-state",
    "founders with different first states do not agree (admission-A1)",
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
    { changes: 2, deedMs: 300 },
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
    "a cluster resumes only if the disks that abstain leave no majority (admission-A11)",
    ["I10"],
    ResumesWithMajority,
    { losses: 2 },
    ["partitions"],
  ),
  planted(
    "resumes-on-own-word",
    "the heir acts only when all voters have voted for its roll (admission-A11)",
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
    "the heir is a disk that has served since the restore (admission-A11)",
    ["detected-fork"],
    IgnoresFork,
    { disasters: 4, deedMs: 300 },
  ),
  planted(
    "ignores-divergence",
    "a disk abstains if its leader contradicts its committed entries (admission-A5)",
    ["liveness"],
    IgnoresDivergence,
    { disasters: 4, deedMs: 300 },
  ),
];
