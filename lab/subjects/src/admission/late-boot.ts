/**
 * Restores all volumes from snapshots of any ages, and lets the machines boot one after another while clients write.
 *
 * The first machines may notice nothing and serve, so the history can fork, and the {@link Truth} no longer has one log
 * to compare with. This class therefore takes over the checks for the rest of the run: every write that is acknowledged
 * after the restore is kept, and in the end all members vote in one cluster and have the same log.
 *
 * The protocol does not guarantee that. These checks test only the forks that can be detected, which `Disasters`
 * selects.
 */

import type { EngineName, Entry, Index } from "@quorate/consensus";
import { fingerprint, type Random, utf8 } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

import type { Host } from "./host.ts";
import type { Machine } from "./machine.ts";
import type { Site, Volume } from "./site.ts";
import type { Truth } from "./truth.ts";
import type { MachineOutput, MachineVocabulary } from "./vocabulary.ts";

/** The longest interval between two snapshots, and the longest delay of a boot. */
const LONGEST_MS = 2000;

export class LateBoot {
  private readonly run: RunView<MachineVocabulary, Machine>;
  private readonly sites: readonly Site[];
  private readonly engine: EngineName;
  /** The writes that a leader has proposed and committed since the restore. */
  private readonly acknowledged: { readonly index: Index; readonly entry: Entry }[] = [];
  /** The volumes that the operator has taken away. Their nodes may run for another moment. */
  private readonly discarded: ReadonlySet<Volume>;
  /** How many writes had been acknowledged when all machines were up again. Every member must also get the next one. */
  private required: number | undefined;

  /** Call this just before the snapshots are put back. */
  constructor(run: RunView<MachineVocabulary, Machine>, truth: Truth, engine: EngineName) {
    this.run = run;
    this.sites = [...truth.members.values()];
    this.engine = engine;
    this.discarded = new Set(truth.sites.map(({ volume }) => volume));
  }

  onOutput({ volume, logs, settings }: Host, output: MachineOutput): void {
    if (this.discarded.has(volume)) return;
    const { role, term } = logs.get(1)!;
    if (output.type === "committed" && role === "leader") {
      for (const [i, entry] of output.entries.entries()) {
        if (entry.kind === "command" && entry.term === term) this.acknowledged.push({ index: output.index + i, entry });
      }
    } else if (output.type === "status" && output.status.stopReason?.type === "resumes") {
      if (!this.holdsAcknowledged(volume)) this.fail(`the source ${settings.name} lacks an acknowledged write`);
    }
  }

  /** Returns what has not happened yet, once the faults have ended. */
  missing(): string | undefined {
    const hosts = this.sites.flatMap(({ address }) => this.run.process(address)?.host ?? []);
    const leader = hosts.find(({ logs, running }) => running.has(1) && logs.get(1)!.role === "leader");
    if (leader === undefined || hosts.length < this.sites.length) return "the restored cluster does not serve";
    const { configuration } = leader.logs.get(1)!;
    this.required ??= this.acknowledged.length;
    const last = this.acknowledged[this.required];
    const { address } = this.sites[hosts.indexOf(leader)]!;
    this.run.request(address, { type: "log", group: 1, request: { type: "propose", data: utf8("x") } });
    for (const { settings, status, running, logs, volume } of hosts) {
      const isVoter = running.has(1) && configuration.voters.includes(status!.diskId);
      const isAccepted = status?.peers.every(({ mismatch }) => mismatch === undefined) === true;
      if (!isVoter || !isAccepted) return `${settings.name} does not vote`;
      if (last === undefined || logs.get(1)!.commitIndex < last.index) return `${settings.name} does not catch up`;
      if (!this.holdsAcknowledged(volume, this.required + 1)) return `${settings.name} lacks an acknowledged write`;
    }
    return undefined;
  }

  /**
   * Whether a volume has the first `count` of those writes. Entries that precede a volume's log come from the source,
   * which was checked when it resumed.
   */
  private holdsAcknowledged(volume: Volume, count: number = Infinity): boolean {
    const { before, entries } = volume.read(this.engine);
    return this.acknowledged.slice(0, count).every(({ index, entry }) => {
      const held = entries[index - before - 1];
      return index <= before || (held !== undefined && fingerprint(held.data) === fingerprint(entry.data));
    });
  }

  private fail(text: string): void {
    this.run.settle({ type: "broken", broken: { invariant: "admission-detected-fork", text } });
  }
}

/** Draws the interval between two snapshots, or the delay of a boot. Half of them are 0. */
export function someDelay(random: Random): number {
  return random.chance(1, 2) ? 0 : random.below(random.chance(1, 2) ? 300 : LONGEST_MS);
}
