/** Response headers: the answering member, the revision and the term. */

import { Writer } from "@quorate/kernel";

import { type HeaderMessage } from "../wire/methods.ts";
import { type EncodedHeader, writeIdentity } from "../wire/kv-responses.ts";

interface Identity {
  readonly clusterId: string;
  readonly self: { readonly id: string };
}

export class Headers {
  private readonly memberList: Identity;
  private readonly term: () => number;
  /**
   * Cache of the encoded cluster id and member id. It is rebuilt if either changes, which can happen when a node
   * becomes a member.
   */
  private identity: Uint8Array = new Uint8Array();
  private clusterId = "";
  private memberId = "";

  constructor(memberList: Identity, term: () => number) {
    this.memberList = memberList;
    this.term = term;
  }

  /** Returns the header as an object, for responses that a generated codec encodes. */
  at(revision: number): HeaderMessage {
    const { clusterId, self } = this.memberList;
    return { clusterId, memberId: self.id, revision, raftTerm: this.term() };
  }

  /** Returns the header with its ids already encoded, for responses that have a hand-written encoder. */
  encodedAt(revision: number): EncodedHeader {
    const { clusterId, self } = this.memberList;
    if (self.id !== this.memberId || clusterId !== this.clusterId) {
      const writer = new Writer();
      writeIdentity(writer, clusterId, self.id);
      this.identity = writer.finish();
      [this.clusterId, this.memberId] = [clusterId, self.id];
    }
    return { identity: this.identity, revision, raftTerm: this.term() };
  }
}
