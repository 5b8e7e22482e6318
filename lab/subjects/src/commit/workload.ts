/** The workload for commit protocols. It requests transactions, and waits until all participants know the outcome. */

import { Agreement, type CommitVocabulary, type TxId } from "@quorate/commit";
import type { Broken, NodeId, Random } from "@quorate/kernel";
import type { Mark, RunView, Settled, Workload } from "@quorate/lab";

import type { Done, Site, SiteVocabulary } from "./site.ts";

export const MARKS: readonly Mark[] = [
  { name: "committed", text: "a transaction commits" },
  { name: "aborted", text: "a transaction aborts" },
  { name: "inDoubt", text: "a participant waits too long for the outcome" },
  { name: "acknowledged", text: "all participants have acknowledged an outcome" },
];

export class CommitWorkload implements Workload<SiteVocabulary, Site> {
  private readonly simulation: RunView<SiteVocabulary, Site>;
  /** The transactions that were undecided when the faults stopped. It is `undefined` until then. */
  private unfinished: ReadonlySet<TxId> | undefined;
  private readonly agreement: Agreement = new Agreement();
  /** The nodes that participate in new transactions. After the faults, these are only the nodes that are connected. */
  private sites: readonly NodeId[];

  constructor(simulation: RunView<SiteVocabulary, Site>, sites: readonly NodeId[]) {
    this.simulation = simulation;
    this.sites = sites;
  }

  stepped(): Broken | undefined {
    const { broken } = this.agreement;
    return broken === undefined ? undefined : { invariant: Agreement.invariant.name, text: broken };
  }

  output(_node: NodeId, { tx, outcome }: Done): void {
    this.agreement.record(tx, outcome);
  }

  noted(_node: NodeId, note: CommitVocabulary["Note"]): void {
    this.simulation.mark(note.type === "decided" ? note.outcome : note.type);
  }

  /** Requests a transaction at all sites, or at some of them. */
  ask(_op: number, random: Random): readonly NodeId[] {
    const some = this.sites.filter(() => random.chance(1, 2));
    return some.length === 0 || random.chance(1, 2) ? this.sites : some;
  }

  answered(_op: number, response: Done | "overloaded"): Settled {
    if (response === "overloaded") return { type: "refused", elsewhere: undefined };
    const { tx, outcome } = response;
    this.agreement.record(tx, outcome);
    return outcome === "committed" ? { type: "served" } : { type: "refused", elsewhere: undefined };
  }

  /** Returns the coordinators of undecided transactions, as targets for faults. */
  leaders(): readonly NodeId[] {
    return this.sites.filter((node) => (this.simulation.process(node)?.part.tallies.size ?? 0) > 0);
  }

  /** Checks the transactions that were undecided when the faults stopped. Later ones may still be in progress. */
  missing(core: readonly NodeId[]): string | undefined {
    this.sites = core;
    const undecided = core.flatMap((node) => this.undecidedAt(node));
    this.unfinished ??= new Set(undecided.map(({ tx }) => tx));
    return undecided.find(({ tx }) => this.unfinished?.has(tx))?.text;
  }

  private undecidedAt(node: NodeId): readonly { readonly tx: TxId; readonly text: string }[] {
    const { inDoubt, tallies } = this.simulation.process(node)!.part;
    return [
      ...[...inDoubt.keys()].map((tx) => ({ tx, text: `${node} is in doubt about ${tx}` })),
      ...[...tallies.keys()].map((tx) => ({ tx, text: `${node} has not decided ${tx}` })),
    ];
  }
}
