/** Shows a card for each service, with its metrics and its first few locks. */

import type { ComponentChildren } from "preact";

import { count, decimal, size } from "./format.ts";
import { FirstLocks } from "./locks.tsx";
import type { Monitor } from "./monitor.ts";
import type { Member, Stats } from "./reports.ts";
import { groupsOf, hasLocks, type Summary } from "./summary.ts";

interface Service {
  readonly name: string;
  readonly note: string;
  /** The formatted metrics, by label. */
  readonly values: ReadonlyMap<string, string>;
}

interface ServicesProps {
  readonly members: readonly Member[];
  readonly monitor: Monitor;
}

/** The metrics that each node counts only for itself. A card shows their sum over all nodes. */
const LOCAL = new Set(["watchers", "pending", "clients", "connections", "subscribers", "hashesPerSecond"]);

/** Labels for the metrics whose names do not explain themselves. All others are labelled with their names. */
const LABELS: Readonly<Record<string, string>> = {
  bytes: "data size",
  liveBytes: "data size",
  nodes: "znodes",
  pending: "pending requests",
};

export function Services({ members, monitor }: ServicesProps): ComponentChildren {
  const services = monitor.groups.map((group) => withLog(group, members, monitor.rateOf(group)));
  return (
    <div class="services">
      {[...services, ...withoutLog(members)].map(({ name, note, values }) => (
        <section key={name} class="service card">
          <h2>
            <b>{name}</b> {note}
          </h2>
          <dl>
            {Array.from(values, ([label, value]) => (
              <div key={label}>
                <dt class="hint">{label}</dt>
                <dd>{value}</dd>
              </div>
            ))}
          </dl>
          {hasLocks(name) && <FirstLocks group={name} />}
        </section>
      ))}
    </div>
  );
}

function withLog(group: Summary, members: readonly Member[], rate: number | undefined): Service {
  const { name, engine, leader, term, stats, size: state } = group;
  const all = groupsOf(members).flatMap((each) => (each.name === name ? [each.stats] : []));
  const values = new Map([
    ["log entries per second", rate === undefined ? "–" : decimal(rate)],
    ...Object.entries(stats).map(([stat, value]) => labelled(stat, value, all)),
  ]);
  if (state !== undefined) values.set("quota used", `${size(state.bytes)} of ${size(state.maxBytes)}`);
  const led = leader === null ? "no leader" : `${leader} is the leader (term ${term})`;
  return { name, note: `on ${engine} · ${led}`, values };
}

/**
 * Describes the services without a replicated log, such as blockchains. Their nodes may report different values, so the
 * highest is shown.
 */
function withoutLog(members: readonly Member[]): readonly Service[] {
  const nodes = members.map(({ report }) => report?.stats ?? {});
  return Array.from(new Set(nodes.flatMap(Object.keys)), (name) => {
    const all = nodes.flatMap<Stats>((services) => services[name] ?? []);
    const values = all.flatMap(Object.keys).map((stat) => {
      return labelled(stat, Math.max(...all.map((each) => each[stat] ?? 0)), all);
    });
    const note = `runs on ${all.length} ${all.length === 1 ? "node" : "nodes"}`;
    return { name, note, values: new Map(values) };
  });
}

/**
 * Returns a metric's label and its formatted value. The value is `shared`, or the sum over `nodes` for a metric in
 * `LOCAL`.
 */
function labelled(stat: string, shared: number, nodes: readonly Stats[]): [string, string] {
  const value = LOCAL.has(stat) ? nodes.reduce((sum, each) => sum + (each[stat] ?? 0), 0) : shared;
  const words = stat.replaceAll(/_|(?=[A-Z])/g, " ").toLowerCase();
  const label = LABELS[stat] ?? words.replace(/ bytes$/, "");
  return [label, words.endsWith("bytes") ? size(value) : count(value)];
}
