/**
 * A single Zab node. The test sends the messages of all others, and inspects each message and record. Writes complete
 * only in `sync`.
 */

import assert from "node:assert/strict";

import type { NodeId } from "@quorate/kernel";

import type { Configuration, Entry, Index, Term } from "../log/entry.ts";
import { initialConfiguration, type InitialMembers } from "../membership/changes.ts";
import { LogHarness } from "../harness.fixture.ts";
import { type ZabConfig, zabDefaults } from "./config.ts";
import type { Notification, Record, Streamed, Vote, ZabVocabulary } from "./messages.ts";
import { Zab } from "./zab.ts";
import { NO_ZXID, type Zxid, zxidOf } from "./zxid.ts";

const three: Configuration = initialConfiguration({ voters: ["a", "b", "c"] });

/** Parses an entry. `x@1` is the command x, proposed in epoch 1. */
function entry(word: string): Entry {
  const [text = "", epoch = "1"] = word.split("@");
  return { term: Number(epoch), kind: "command", data: new TextEncoder().encode(text) };
}

export function entriesOf(words: string): readonly Entry[] {
  return words.split(" ").filter(Boolean).map(entry);
}

/** Returns the disk records of a node that is in `epoch` and has the entries in `words` as its history. */
export function disk(epoch: Term, words: string, from: NodeId = "c"): readonly Record[] {
  return [
    { type: "acceptedEpoch", epoch, from },
    { type: "history", index: 1, entries: entriesOf(words) },
    { type: "currentEpoch", epoch },
  ];
}

type Unnumbered<T> = T extends Streamed ? Omit<T, "epoch" | "session" | "number"> : never;

export class Harness extends LogHarness<ZabVocabulary, Zab> {
  /** The number of the last message that the leader has sent in the session. */
  private number = 0;

  constructor(records: readonly Record[] = [], members: InitialMembers = three, settings: Partial<ZabConfig> = {}) {
    super(new Zab({ ...zabDefaults(members), ...settings }), records);
  }

  get zab(): Zab {
    return this.node;
  }

  notify(from: NodeId, more: Partial<Notification>): void {
    this.receive(from, {
      type: "notification",
      round: this.round,
      state: "looking",
      vote: undefined,
      acceptedEpoch: 0,
      commit: NO_ZXID,
      reachable: true,
      ...more,
    });
  }

  /** The round of the node's last notification. */
  get round(): number {
    return this.lastTo("b", "notification").round;
  }

  /** Makes the node vote for `leader`, lets `leader` announce that it leads, and so makes the node follow it. */
  followIt(leader: NodeId, epoch: Term, session: number = 1): void {
    const vote: Vote = { peerEpoch: 99, zxid: zxidOf(99, 99), rank: 1, node: leader };
    this.notify(leader, { vote });
    this.notify(leader, { vote, state: "leading" });
    this.sync();
    this.beginSession(leader, epoch, session);
  }

  beginSession(leader: NodeId, epoch: Term, session: number): void {
    const { attempt } = this.lastTo(leader, "followerInfo");
    this.receive(leader, { type: "leaderInfo", epoch, session, attempt });
    this.number = 0;
  }

  /** Delivers `message` as the leader's next numbered message in the session. */
  stream(leader: NodeId, message: Unnumbered<Streamed>, epoch: Term, session: number = 1): void {
    const number = ++this.number;
    this.receive(leader, { ...message, epoch, session, number });
  }

  /** Lets `peers` elect the node and send it FOLLOWERINFO. */
  discover(...peers: readonly NodeId[]): void {
    for (const peer of peers) this.notify(peer, {});
    for (const peer of peers) this.notify(peer, { vote: this.lastTo(peer, "notification").vote });
    if (this.timers.has("finalize")) this.fire("finalize");
    assert.equal(this.zab.phase, "discovery");
    for (const peer of peers) {
      this.receive(peer, { type: "followerInfo", attempt: 1, acceptedEpoch: 0, acceptedFrom: "" });
    }
    this.sync();
  }

  /** `peer` accepts the proposed epoch and reports its history. */
  promise(peer: NodeId, currentEpoch: Term, index: Index, ...ends: readonly Zxid[]): void {
    const { epoch, session } = this.lastTo(peer, "leaderInfo");
    this.receive(peer, { type: "ackEpoch", epoch, session, currentEpoch, index, known: index, ends });
  }

  /**
   * Delivers an ACK from `peer` for the history up to `index`. `synced` says whether the peer has accepted NEWLEADER.
   */
  ack(peer: NodeId, index: Index, synced: boolean = true): void {
    const { epoch, session } = this.lastTo(peer, "sync");
    const term = this.zab.log.termAt(index);
    assert.ok(term !== undefined);
    this.receive(peer, { type: "ack", epoch, session, zxid: zxidOf(term, index), synced });
  }

  /** Makes the node an established leader, with `peers` as followers that start from empty histories. */
  lead(...peers: readonly NodeId[]): void {
    this.discover(...peers);
    for (const peer of peers) this.promise(peer, 0, 0, NO_ZXID);
    this.sync();
    for (const peer of peers) this.ack(peer, this.zab.lastIndex);
    assert.equal(this.zab.role, "leader");
  }

  get held(): readonly string[] {
    const { log } = this.zab;
    return log.slice(log.firstIndex, Infinity).map(({ data, term }) => `${new TextDecoder().decode(data)}@${term}`);
  }

  /** The types of records written since the last `clear`. */
  get recordTypes(): readonly string[] {
    return this.records.map(({ type }) => type);
  }
}
