/** Response headers: the answering member, the revision and the term. */

import { Writer } from "@quorate/kernel";

import { type HeaderMessage } from "../wire/header.ts";
import { type EncodedHeader, writeIdentity } from "../wire/kv-responses.ts";

interface Identity {
  readonly clusterId: string;
  readonly self: { readonly id: string };
}

export class Headers {
  private readonly memberList: Identity;
  private readonly term: () => number;
  /** The encoded identity of `memberId`. It can change when a node becomes a member. */
  private identity: Uint8Array = new Uint8Array();
  private memberId = "";

  constructor(memberList: Identity, term: () => number) {
    this.memberList = memberList;
    this.term = term;
  }

  /** For messages that are encoded by description. */
  at(revision: number): HeaderMessage {
    const { clusterId, self } = this.memberList;
    return { clusterId, memberId: self.id, revision, raftTerm: this.term() };
  }

  /** For messages that are encoded by hand. */
  encodedAt(revision: number): EncodedHeader {
    const { clusterId, self } = this.memberList;
    if (self.id !== this.memberId) {
      const writer = new Writer();
      writeIdentity(writer, clusterId, self.id);
      this.identity = writer.finish();
      this.memberId = self.id;
    }
    return { identity: this.identity, revision, raftTerm: this.term() };
  }
}
