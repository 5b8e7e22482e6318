/**
 * Describes the admission process to the simulator. Each simulated node runs the production class beside real logs, and
 * an operator mistreats the nodes' volumes and addresses in addition to the lab's usual faults.
 */

import { Admission, type FoundingRule, type Knowledge } from "@quorate/consensus/admission";
import { BoundedMap, type Format, plainText } from "@quorate/kernel";
import type { Cluster, Parameters, RunView, Settings, Subject } from "@quorate/lab";

import { admissionBugs } from "./bugs.ts";
import { Machine, type World } from "./machine.ts";
import type { ActionName } from "./operator.ts";
import { type NodeSettings, Site } from "./site.ts";
import { Truth } from "./truth.ts";
import type { Frame, MachineVocabulary } from "./vocabulary.ts";
import { AdmissionWorkload, INVARIANTS, MARKS, type WorkloadOptions } from "./workload.ts";

const parameters: Parameters = {
  nodes: { summary: "number of founders", fallback: 3, min: 1, max: 5, swarm: [1, 2, 3, 3, 3, 4, 5] },
  founding: choice("the founding rule. 0: init; 1: all; 2: majority", [0, 1, 2]),
  engine: choice("0: Raft; 1: Multi-Paxos; 2: Zab", [0, 1, 2]),
  answers: choice("1: the transport can answer a node that is not at its member's address", [0, 1, 1]),
  losses: choice("1: disks are wiped; 2: they are also damaged and rolled back", [0, 1, 1, 2, 2]),
  changes: choice("1: members are added and removed; 2: they also lose and regain their votes", [0, 1, 1, 2]),
  disasters: choice(
    "1: the cluster is restored and recovered; 2: all volumes are rolled back; 3: both; 4: volumes are rolled back by any amount, and boot late",
    [0, 0, 1, 2, 3, 4, 4],
  ),
  unasked: choice("1: a cluster whose volumes were all rolled back resumes without an operator", [0, 1]),
  twins: choice(
    "other machines run 1: copies; 2: a cluster with the same names; 3: one with another cluster token",
    [0, 1, 1, 2, 3],
  ),
  refounds: choice("1: enough founders are wiped to found again; 2: even if the majority is lost", [0, 0, 0, 1, 2]),
  actionMs: {
    summary: "mean interval between an operator's actions",
    fallback: 300,
    min: 1,
    max: 60_000,
    swarm: [100, 300],
  },
};

/**
 * The number of machines for members, if members change. One more than the largest cluster lets a removed one run on.
 */
const MACHINES = 6;
/** The number of machines for copies. */
const COPIES = 3;

const format: Format<MachineVocabulary, Machine> = {
  message: frameText,
  record: ({ stored }) =>
    stored.type === "admissionState" ? `state ${stateText(stored.admissionState)}` : plainText(stored),
  request: plainText,
  response: plainText,
  output(output) {
    if (output.type === "committed") return `committed g${output.group} ${output.index + output.entries.length - 1}`;
    if (output.type === "started") return `started g${output.group} ${output.initial?.voters.join(" ") ?? ""}`;
    const { diskId, peers, wait, stopReason, replacements } = output.status;
    const accepts = peers.map(({ name, run, mismatch }) => `${name}:${mismatch ?? (run || "-")}`);
    return `status ${plainText({ diskId, accepts, wait, stopReason, replacements })}`;
  },
  note: plainText,
  state({ host }) {
    if (host === undefined) return "off";
    const groups = [...host.running.keys()].map((group) => `g${group}:${host.logs.get(group)!.role}`);
    return [host.status?.diskId || host.settings.name, host.run, host.status?.stopReason?.type ?? [], groups]
      .flat()
      .join(" ");
  },
};

export const admission: Subject<MachineVocabulary, Machine> = {
  name: "admission",
  version: 3,
  summary: "who may found, vote and rejoin: wiped, copied and rolled-back disks, foreign nodes, changing members",
  parameters,
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: admissionBugs.map(({ bug }) => bug),
  format,
  open,
};

function open(settings: Settings, bug: string | undefined): Cluster<MachineVocabulary, Machine> {
  const sites = new Map(sitesOf(settings).map((site) => [site.address, site]));
  const runs: WorkloadOptions["runs"] = new BoundedMap(1000);
  let view: RunView<MachineVocabulary, Machine> | undefined;
  let starts = 0;
  const world: World = {
    Admission: admissionBugs.find((each) => each.bug.name === bug)?.Admission ?? Admission,
    engine: (["raft", "paxos", "zab"] as const)[settings["engine"]!]!,
    canAnswer: settings["answers"] === 1,
    resumesUnasked: settings["unasked"] === 1,
    wallMs: () => view!.now,
    countStart(site) {
      runs.set(`r${++starts}`, { site, volume: site.volume });
      return starts;
    },
  };
  const recklessness = (["careful", "foundsAgain", "losesMajority"] as const)[settings["refounds"]!]!;
  const { engine, resumesUnasked } = world;
  const options = {
    engine,
    resumesUnasked,
    actions: actionsOf(settings),
    actionMs: settings["actionMs"]!,
    recklessness,
    runs,
  };
  return {
    nodes: [...sites.keys()],
    // The lab cannot tell which machines are a majority, so the workload decides which of them may be lost.
    tolerates: { lost: 0, driftPermille: 100, clockSteps: true, wipe: false },
    releases: 1,
    recoveryMs: 30_000,
    create: (address) => new Machine(sites.get(address)!, world),
    workload: (run) => new AdmissionWorkload((view = run), new Truth([...sites.values()]), options),
  };
}

/** The members' machines are m1, m2 and so on, and those for copies or foreign nodes t1, t2 and so on. */
function sitesOf(settings: Settings): readonly Site[] {
  const { nodes = 0, changes = 0, twins = 0 } = settings;
  const founding = (["init", "all", "majority"] satisfies FoundingRule[])[settings["founding"]!]!;
  const founders = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const cluster = (prefix: string, clusterToken: string, machines: number, isFounded: boolean): readonly Site[] => {
    const contacts = founders.map((name, i) => ({ name, address: `${prefix}${i + 1}` }));
    return Array.from({ length: machines }, (_, i) => {
      const name = isFounded ? founders[i] : undefined;
      const own: NodeSettings | undefined =
        name === undefined ? name : { name, clusterToken, contacts, founders, founding, groups: [1] };
      return new Site(`${prefix}${i + 1}`, prefix === "t", own);
    });
  };
  return [
    ...cluster("m", "ours", changes >= 1 ? MACHINES : nodes, true),
    ...cluster("t", twins === 3 ? "theirs" : "ours", [0, COPIES, nodes, nodes][twins]!, twins >= 2),
  ];
}

function actionsOf({
  losses = 0,
  changes = 0,
  twins = 0,
  refounds = 0,
  disasters = 0,
}: Settings): readonly ActionName[] {
  // A fork is checked with one group, because a cluster with several resumes from one disk for all of them.
  const actions: ActionName[] = [
    "init",
    "restart",
    "switch off",
    disasters === 4 ? "boot late" : "add group",
    "mix up",
  ];
  if (losses >= 1) actions.push("wipe", "wipe", "wipe");
  if (losses >= 2) actions.push("damage", "snapshot", "snapshot", "roll back", "roll back", "roll back");
  if (changes >= 1) actions.push("add", "add", "add", "remove", "remove", "remove");
  if (changes === 2) actions.push("change role", "change role", "change role");
  if (disasters % 2 === 1) actions.push("restore", "recover");
  if (disasters === 2 || disasters === 3) actions.push("roll back all", "roll back all");
  if (twins === 1) actions.push("copy one", "copy all");
  if (twins >= 1) actions.push("mislead one", "mislead one", "mislead one", "mislead all");
  if (refounds >= 1) actions.push("wipe founders");
  return actions;
}

/** Describes a parameter whose values stand for alternatives. A value that is repeated is chosen more often. */
function choice(summary: string, swarm: readonly number[]): Parameters[string] {
  return { summary, fallback: 0, min: 0, max: Math.max(...swarm), swarm };
}

function frameText(frame: Frame): string {
  if (frame.type === "log") {
    const { message } = frame;
    return `log g${frame.group} ${frame.fromDisk} ${plainText(message.type === "inner" ? message.message : message)}`;
  }
  const { message } = frame;
  if (message.type !== "report") return plainText(message);
  const { run, to, accepts, proposedIds, answers, isQuarantined } = message;
  return `report ${run} ${stateText(message)} ${plainText({ to, accepts, proposedIds, answers, isQuarantined })}`;
}

function stateText({ name, diskId, cluster, view, memberships }: Knowledge): string {
  if (cluster === undefined)
    return `${name} view ${view.map((founder) => `${founder.name}.${founder.round}`).join(" ")}`;
  const lists = memberships.map(({ group, index, configuration: { voters, learners } }) => {
    return `g${group}@${index}[${[...voters, ...learners.map((id) => `(${id})`)].join(" ")}]`;
  });
  return `${diskId || name} of ${cluster.id.slice(-4)} ${lists.join(" ")}`;
}
