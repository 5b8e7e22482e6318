/**
 * Planted bugs for Serf. Each is a subclass of a production class with one method changed, and is named after the
 * sentence of the paper that it breaks.
 */

import {
  type Dead,
  MemberStates,
  Serf,
  type SerfConfig,
  type SerfVocabulary,
  type Suspect,
  Swim,
  swimConfig,
  type SwimVocabulary,
} from "@quorate/gossip";
import type { Context } from "@quorate/kernel";
import type { Bug } from "@quorate/lab";

export interface Planted {
  readonly bug: Bug;
  make(config: SerfConfig): Serf;
}

class NoSuspicionTimeouts extends MemberStates {
  override onSuspicionTimeout(): void {}
}

class NoRefutation extends MemberStates {
  override onDead(ctx: Context<SwimVocabulary>, message: Dead): void {
    if (message.node !== this.config.name) return super.onDead(ctx, message);
    this.table.put({ ...this.self, state: "dead" }, ctx.now);
  }
}

/** Planted bug: suspects a member with an incarnation number that the member has never announced. */
class ForeignIncarnations extends Swim {
  protected override onProbeEnd(ctx: Context<SwimVocabulary>): void {
    const { probe } = this.probing;
    super.onProbeEnd(ctx);
    const suspect = probe === undefined ? undefined : this.members.get(probe.node);
    if (probe === undefined || suspect?.state !== "suspect") return;
    const incarnation = probe.incarnation + 1;
    this.members.put({ ...suspect, incarnation }, ctx.now);
    const { name: from } = this.config;
    this.states.broadcasts.put(ctx, { type: "suspect", node: probe.node, incarnation, from });
  }
}

class EarlierIncarnations extends MemberStates {
  override onSuspect(ctx: Context<SwimVocabulary>, message: Suspect): void {
    const { node, incarnation } = message;
    const known = this.table.get(node);
    const isEarlier = known !== undefined && incarnation < known.incarnation;
    if (isEarlier && node !== this.config.name && known.state === "alive") {
      this.table.put({ ...known, incarnation }, ctx.now);
    }
    super.onSuspect(ctx, message);
  }
}

/** Planted bug: delivers the user events in a push/pull exchange even if it has delivered them before. */
class RepeatedEvents extends Serf {
  override output(ctx: Context<SerfVocabulary>, output: SwimVocabulary["Output"]): void {
    super.output(ctx, output);
    if (output.type !== "state") return;
    for (const { ltime, events } of output.state.events) {
      for (const { name, payload } of events) {
        const event = { type: "userEvent", ltime, name, payload, coalesce: false } as const;
        ctx.outputEagerly({ type: "userEvent", event });
      }
    }
  }
}

/** Creates a Serf node that uses the given subclass of `MemberStates`. */
function withStates(config: SerfConfig, States: typeof MemberStates): Serf {
  const swim = swimConfig(config);
  return new Serf(config, new Swim(swim, new States(swim)));
}

const bug = (name: string, sentence: string, breaks: readonly string[], scenarios: readonly string[]): Bug => ({
  name,
  sentence,
  breaks,
  scenarios,
});

export const gossipBugs: readonly Planted[] = [
  {
    bug: bug("no-deaths", "a suspect that does not refute is declared dead (SWIM §4.2)", ["liveness"], ["swarm"]),
    make: (config) => withStates(config, NoSuspicionTimeouts),
  },
  {
    bug: bug(
      "no-refutation",
      "a member that is declared dead refutes it (SWIM §4.2)",
      ["gossip-I1"],
      ["swarm", "partitions"],
    ),
    make: (config) => withStates(config, NoRefutation),
  },
  {
    bug: bug(
      "foreign-incarnations",
      "only the member itself raises its incarnation (SWIM §4.2)",
      ["gossip-I2"],
      ["swarm"],
    ),
    make: (config) => new Serf(config, new ForeignIncarnations(swimConfig(config))),
  },
  {
    bug: bug(
      "earlier-incarnation-counts",
      "a later incarnation outweighs an earlier one (SWIM §4.2)",
      ["gossip-I3"],
      ["swarm", "partitions"],
    ),
    make: (config) => withStates(config, EarlierIncarnations),
  },
  {
    bug: bug("events-repeat", "an event is delivered once (Serf)", ["gossip-I7"], ["swarm", "partitions"]),
    make: (config) => new RepeatedEvents(config),
  },
];
