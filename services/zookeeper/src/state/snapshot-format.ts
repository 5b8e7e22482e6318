/**
 * The store's snapshot format. Its rows are the sessions and the nodes, in no particular order. Large data is
 * represented by references.
 */

import { MalformedInput, type Reader, uint, type Writer } from "@quorate/kernel";
import { PADDING, type RowSink, type RowSource, unknownRow, Values } from "@quorate/consensus";

import { DataTree } from "./data-tree.ts";
import { recordCodec } from "./records.ts";
import { sessionCodec } from "./results.ts";
import { type Session, Sessions } from "./sessions.ts";
import { TreeSnapshot } from "./tree-snapshot.ts";

const FORMAT = 2;
/** The kinds of rows. These numbers are stored on disk, so add new ones but never renumber. */
const Kind = { session: 2, node: 3, loading: 5, term: 8 } as const;
/** One call of `writeRow` skips at most this many unused rows of the node table, so that it never runs for long. */
const SKIPPED = 4096;

/** A tree that is being imported and will replace the current one once it is complete, with its highest zxid so far. */
export interface LoadingTree {
  readonly tree: DataTree;
  zxid: number;
}

/** The content of a snapshot. */
export interface StoreState {
  readonly tree: DataTree;
  readonly loading: LoadingTree | undefined;
  readonly sessions: Sessions;
  readonly zxid: number;
  readonly term: number | undefined;
  readonly resultsHash: number;
}

export class StoreRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly snapshots: { readonly kind: number; readonly snapshot: TreeSnapshot }[];
  private readonly sessions: Session[];
  private readonly header: readonly number[];
  /** The store's consensus term. It is reset to undefined once it has been written to the snapshot. */
  private term: number | undefined;
  private nodes = 0;

  constructor({ tree, loading, sessions, zxid, term, resultsHash }: StoreState) {
    this.term = term;
    this.snapshots = [{ kind: Kind.node, snapshot: new TreeSnapshot(tree) }];
    if (loading !== undefined) {
      this.snapshots.push({ kind: Kind.loading, snapshot: new TreeSnapshot(loading.tree) });
    }
    this.sessions = [...sessions.all()];
    // The third number is 0 if no import is in progress. Otherwise it is the imported tree's zxid plus one.
    this.header = [zxid, resultsHash, loading === undefined ? 0 : loading.zxid + 1];
  }

  writeHeader(writer: Writer): void {
    for (const value of this.header) uint.write(writer, value);
  }

  writeRow(writer: Writer): number | undefined {
    if (this.term !== undefined) {
      uint.write(writer, this.term);
      this.term = undefined;
      return Kind.term;
    }
    const session = this.sessions.pop();
    if (session !== undefined) {
      sessionCodec.write(writer, session);
      return Kind.session;
    }
    for (let skipped = 0; skipped < SKIPPED; skipped++) {
      const next = this.snapshots.find(({ snapshot }) => !snapshot.isDone);
      if (next === undefined) return undefined;
      const record = next.snapshot.next();
      if (record === undefined) continue;
      this.nodes++;
      recordCodec.write(writer, record);
      return next.kind;
    }
    return PADDING;
  }

  writeEnd(writer: Writer): void {
    uint.write(writer, this.nodes);
  }

  close(): void {
    for (const { snapshot } of this.snapshots) snapshot.close();
  }
}

/** Builds the state of a store from its rows. */
export class StoreReader implements RowSink {
  readonly format: number = FORMAT;
  readonly values: Values = new Values();
  private readonly tree: DataTree = new DataTree(this.values);
  private readonly sessions: Sessions = new Sessions();
  private loading: LoadingTree | undefined;
  private zxid = 0;
  private term: number | undefined;
  private resultsHash = 0;
  private nodes = 0;

  get state(): StoreState {
    const { tree, loading, sessions, zxid, term, resultsHash } = this;
    return { tree, loading, sessions, zxid, term, resultsHash };
  }

  readHeader(reader: Reader): void {
    this.zxid = uint.read(reader);
    this.resultsHash = uint.read(reader);
    const loading = uint.read(reader);
    if (loading > 0) this.loading = { tree: new DataTree(this.values), zxid: loading - 1 };
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === Kind.term) {
      this.term = uint.read(reader);
      return;
    }
    if (kind === Kind.session) return this.sessions.put(sessionCodec.read(reader));
    const tree = kind === Kind.node ? this.tree : this.loading?.tree;
    if (tree === undefined || (kind !== Kind.node && kind !== Kind.loading)) {
      throw unknownRow(kind);
    }
    this.nodes++;
    tree.load(recordCodec.read(reader));
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.nodes) throw new MalformedInput("nodes are missing");
    this.tree.linkAll();
    this.loading?.tree.linkAll();
  }
}
