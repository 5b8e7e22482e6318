/**
 * Answers the application's questions about things that are not in the replicated state: who has a document open, and
 * why changes are not delivered. Each node knows only its own part of the answer, so this node asks all others.
 */

import type { NodeId } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { UndeliveredChange } from "../hooks/change-feed.ts";
import type { Inquiry, PeerMessage, PeerVocabulary } from "../rooms/peer-link.ts";
import type { Answer } from "./administration.ts";
import type { DocumentGateway } from "./gateway.ts";

/** A user who has a document open. */
export interface DocumentUser {
  /** The user's name. It is "" for all clients that neither `authenticate` nor a token has named. */
  readonly user: string;
  /** It is `write` if at least one of the user's connections may write. */
  readonly access: "read" | "write";
  /** Number of the user's connections to the document, such as browser tabs. */
  readonly connections: number;
}

/** What one node knows about each topic. */
interface AnswersByTopic {
  readonly users: DocumentUser;
  readonly failures: UndeliveredChange;
}

export interface InquiriesOptions {
  readonly gateway: DocumentGateway;
  readonly clock: Clock;
  readonly peers: () => readonly NodeId[];
  readonly tell: (message: PeerMessage, to: readonly NodeId[]) => void;
  /** Returns a random integer below 2^32. */
  readonly randomId: () => number;
}

/** A node that has not answered after this long is taken to be down, and so to have no clients. */
const ANSWER_MS = 2000;
/** Maximum number of documents that {@link Inquiries.undelivered} lists. */
const MAX_LISTED = 1000;

export class Inquiries {
  private readonly options: InquiriesOptions;
  /** For each open inquiry, by its id, the function that takes a node's answer. */
  private readonly waiting = new Map<number, (from: NodeId, json: string) => void>();

  constructor(options: InquiriesOptions) {
    this.options = options;
  }

  /** Lists the users who have a document open on any node, in the order of their names. */
  async users(name: string): Promise<Answer<readonly DocumentUser[]>> {
    // A node that is cut off from the log must not answer, because it would omit most of the other nodes.
    if (!(await this.options.gateway.administration.catchUp())) return { type: "unavailable" };
    const users = byUser(await this.askAll("users", name));
    return { type: "done", value: users.toSorted((a, b) => (a.user < b.user ? -1 : 1)) };
  }

  /** Lists the documents that wait for the `change` hook, those with the most failures first. */
  async undelivered(): Promise<Answer<readonly UndeliveredChange[]>> {
    const { gateway } = this.options;
    if (!gateway.feed.hasHook) return { type: "done", value: [] };
    if (!(await gateway.administration.catchUp())) return { type: "unavailable" };
    // Only the leader knows of failed calls, so its entries override this node's. If the leader does not answer, this
    // node's list is used alone.
    const ofLeader = await this.askAll("failures", "");
    const all = new Map([...gateway.feed.undelivered(), ...ofLeader].map((each) => [each.document, each]));
    return { type: "done", value: maxFailed([...all.values()]) };
  }

  /** Handles another node's inquiry or answer, or the news that a node is unreachable. */
  onPeer(output: PeerVocabulary["Output"]): void {
    if (output.type === "gone") {
      for (const take of this.waiting.values()) take(output.node, "[]");
      return;
    }
    const { from, message } = output;
    if (message.type === "answer") this.waiting.get(message.id)?.(from, message.json);
    else if (message.type === "inquiry") {
      const json = JSON.stringify(this.known(message));
      this.options.tell({ type: "answer", id: message.id, json }, [from]);
    }
  }

  /** Ends the open inquiries with the answers that have arrived. */
  close(): void {
    for (const node of this.options.peers()) this.onPeer({ type: "gone", node });
  }

  private async askAll<Topic extends keyof AnswersByTopic>(
    topic: Topic,
    document: string,
  ): Promise<readonly AnswersByTopic[Topic][]> {
    const { clock, peers, tell, randomId } = this.options;
    const inquiry = { type: "inquiry", id: randomId(), topic, document } as const;
    const silent = new Set(peers());
    const answers: string[] = [];
    if (silent.size > 0) {
      await new Promise<void>((resolve) => {
        const cancel = clock.after(ANSWER_MS, resolve);
        this.waiting.set(inquiry.id, (from, json) => {
          if (silent.delete(from)) answers.push(json);
          if (silent.size > 0) return;
          cancel();
          resolve();
        });
        tell(inquiry, [...silent]);
      });
      this.waiting.delete(inquiry.id);
    }
    // The cast is safe, because every answer comes from `known` on a member of the cluster.
    const all = [this.known(inquiry), ...answers.map((json): unknown => JSON.parse(json))];
    return all.flat() as AnswersByTopic[Topic][];
  }

  private known({ topic, document }: Inquiry): readonly AnswersByTopic[keyof AnswersByTopic][] {
    const { rooms, feed } = this.options.gateway;
    if (topic === "failures") return feed.isLeading ? maxFailed(feed.undelivered()) : [];
    return byUser(
      rooms.permissionsIn(document).map(({ user = "", canWrite }) => {
        return { user, access: canWrite ? "write" : "read", connections: 1 };
      }),
    );
  }
}

/** Joins the entries of each user into one. */
function byUser(entries: readonly DocumentUser[]): readonly DocumentUser[] {
  const users = new Map<string, DocumentUser>();
  for (const { user, access, connections } of entries) {
    const known = users.get(user);
    users.set(user, {
      user,
      access: known?.access === "write" ? "write" : access,
      connections: connections + (known?.connections ?? 0),
    });
  }
  return [...users.values()];
}

function maxFailed<T extends { readonly failures: number }>(all: readonly T[]): readonly T[] {
  return all.toSorted((a, b) => b.failures - a.failures).slice(0, MAX_LISTED);
}
