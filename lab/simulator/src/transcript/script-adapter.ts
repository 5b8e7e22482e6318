/** The protocol-specific part of scripts: how to create nodes, parse requests and format values. */

import type { Format, Invariant, NodeId, Process, Vocabulary } from "@quorate/kernel";

export interface ScriptAdapter<V extends Vocabulary, P extends Process<V>> {
  readonly format: Format<V, P>;
  /** Creates a node. `settings` are the `name=value` words of the `cluster` command. */
  create(id: NodeId, nodes: readonly NodeId[], settings: ReadonlyMap<string, string>): P;
  /**
   * Returns the word by which a script's commands select messages of this kind. Default: the first word of the
   * message's text.
   */
  kind?(message: V["Message"]): string;
  /** Parses the words after `ask <node>`. @throws Error with a list of the valid requests. */
  parseRequest(words: readonly string[]): V["Request"];
  /** The invariants to check after every step. They keep state, so create new ones for each script. */
  readonly invariants?: readonly Invariant<P>[];
  /** Called after every step with the running nodes. Returns the first violation, if there is one. */
  check?(nodes: readonly (readonly [NodeId, P])[]): string | undefined;
}
