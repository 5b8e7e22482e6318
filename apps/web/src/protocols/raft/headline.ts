/** The state of a Raft cluster in a sentence. */

import type { Frame } from "../../play/frame.ts";
import type { Headline } from "../display.ts";
import { leaderOf, type LogView } from "../log/view.ts";
import { groupsOf, lackingIn, majorityText } from "./voters.ts";

export function headlineOf(frame: Frame<LogView>): Headline {
  const groups = groupsOf(frame);
  const leader = leaderOf(frame);
  const down = lackingIn(groups, frame.running);
  if (down !== undefined) {
    const { count, voters, name, majority } = down;
    const more = majority - count === 1 ? "one more node is up" : `${majority - count} more nodes are up`;
    return {
      text: `No majority: only ${count} of ${voters.length} ${name} are up`,
      explanation: `The cluster cannot elect a leader or commit a write until ${more}.`,
      tone: "bad",
    };
  }
  if (leader === undefined) return withoutLeader(frame, majorityText(groups));
  const leads = `${leader.id} leads term ${leader.view!.term}`;
  const unreached = lackingIn(groups, frame.reachedBy(leader.id));
  if (unreached !== undefined) {
    const { count, voters, name } = unreached;
    return {
      text: `${leads}, but reaches only ${count} of ${voters.length} ${name}`,
      explanation:
        groups.length === 1
          ? "It cannot commit anything. The other nodes elect a new leader."
          : "It cannot commit anything without a majority of both the old and the new voters.",
      tone: "waiting",
    };
  }
  return {
    text: leads,
    explanation: `A write is committed once ${majorityText(groups)} have saved it to disk.`,
    tone: "good",
  };
}

function withoutLeader({ running }: Frame<LogView>, majority: string): Headline {
  const [candidate] = running
    .filter(({ view }) => view!.role === "candidate")
    .toSorted((a, b) => b.view!.term - a.view!.term);
  if (candidate === undefined) {
    return {
      text: "No leader",
      explanation: "The first node whose election timer runs out becomes a candidate.",
      tone: "waiting",
    };
  }
  const rivals = running.filter(({ view }) => {
    return view!.role === "candidate" && view!.term === candidate.view!.term;
  });
  if (rivals.length > 1) {
    return {
      text: `${rivals.length} candidates compete`,
      explanation: `One of them leads once ${majority}, itself included, have voted for it.`,
      tone: "waiting",
    };
  }
  return {
    text: `${candidate.id} is a candidate`,
    explanation: `It leads once ${majority}, itself included, have voted for it.`,
    tone: "waiting",
  };
}
