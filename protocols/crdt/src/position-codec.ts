/**
 * The bytes of the positions in one state or delta. Each step is written once, and later positions refer back to it.
 * So a message grows with the number of distinct steps, and not with the total length of its paths.
 *
 *     position   twice `back`, plus 1 if new steps follow; then those steps, from the top down. A 0 means no position
 *     back       how many steps ago the deepest known step of the path was written, or 0 if none is known
 *     step       16 times the change of `start`, plus the flags below; the owner and the rank, if the flags say so;
 *                and the change of `offset`. Changes are signed, and relative to the previous step in the message
 *     owner      an index into the header's actors, followed by the other owners so far. The first unused index
 *                introduces a new owner, and is followed by its name
 */

import { type Actor, actorCodec } from "@quorate/clocks";
import { int, MalformedInput, type Reader, uint, type Writer } from "@quorate/kernel";

import { MAX_COUNTER } from "./causal/dots.ts";
import { type PositionTable } from "./position-table.ts";
import { counterAt, LEFT, MAX_RANK, type Position, RIGHT } from "./position.ts";

/** A step's flags. Without `HAS_OWNER` it has the previous step's owner, and without `HAS_RANK` its rank is 0. */
const IS_LAST = 1;
const IS_RIGHT = 2;
const HAS_OWNER = 4;
const HAS_RANK = 8;
const FLAGS = 16;

export class PositionWriter {
  private readonly writer: Writer;
  private readonly owners: Map<Actor, number>;
  /** The steps written so far, numbered from 0. */
  private readonly numbers = new Map<Position, number>();
  private previous: Position | undefined = undefined;

  /** @param actors - The actors in the message's header, in their order. */
  constructor(writer: Writer, actors: readonly Actor[]) {
    this.writer = writer;
    this.owners = new Map(actors.map((actor, index) => [actor, index]));
  }

  write(position: Position | undefined): void {
    const { numbers } = this;
    const unwritten: Position[] = [];
    let known = position;
    for (; known !== undefined && !numbers.has(known); known = known.parent) unwritten.push(known);
    const back = known === undefined ? 0 : numbers.size - numbers.get(known)!;
    uint.write(this.writer, 2 * back + (unwritten.length > 0 ? 1 : 0));
    for (let i = unwritten.length - 1; i >= 0; i--) this.writeStep(unwritten[i]!, i === 0);
  }

  private writeStep(step: Position, isLast: boolean): void {
    const { writer, previous } = this;
    let flags = isLast ? IS_LAST : 0;
    if (step.side === RIGHT) flags |= IS_RIGHT;
    if (step.owner !== previous?.owner) flags |= HAS_OWNER;
    if (step.rank !== 0) flags |= HAS_RANK;
    int.write(writer, (step.start - (previous?.start ?? 0)) * FLAGS + flags);
    if (flags & HAS_OWNER) this.writeOwner(step.owner);
    if (flags & HAS_RANK) int.write(writer, step.rank);
    int.write(writer, step.offset - (previous?.offset ?? 0));
    this.numbers.set(step, this.numbers.size);
    this.previous = step;
  }

  private writeOwner(owner: Actor): void {
    const { writer, owners } = this;
    uint.write(writer, owners.get(owner) ?? owners.size);
    if (owners.has(owner)) return;
    actorCodec.write(writer, owner);
    owners.set(owner, owners.size);
  }
}

export class PositionReader {
  private readonly reader: Reader;
  private readonly owners: Actor[];
  private readonly table: PositionTable;
  /** The steps read so far. Each takes at least two bytes of input, so the depth of a path needs no limit. */
  private readonly steps: Position[] = [];

  /** @param actors - The actors in the message's header, in their order. */
  constructor(reader: Reader, actors: readonly Actor[], table: PositionTable) {
    this.reader = reader;
    this.owners = [...actors];
    this.table = table;
  }

  read(): Position | undefined {
    const { reader, steps } = this;
    const header = uint.read(reader);
    const back = Math.floor(header / 2);
    if (back > steps.length) throw new MalformedInput("a position refers to an unknown step");
    let position = back === 0 ? undefined : steps.at(-back);
    for (let hasMore = header % 2 === 1; hasMore;) {
      const word = int.read(reader);
      const startChange = Math.floor(word / FLAGS);
      const flags = word - startChange * FLAGS;
      position = this.readStep(position, startChange, flags);
      steps.push(position);
      hasMore = (flags & IS_LAST) === 0;
    }
    return position;
  }

  private readStep(parent: Position | undefined, startChange: number, flags: number): Position {
    const { reader } = this;
    const previous = this.steps.at(-1);
    const side = flags & IS_RIGHT ? RIGHT : LEFT;
    if (parent === undefined && side === RIGHT) throw new MalformedInput("a right sublist without a parent");
    const owner = flags & HAS_OWNER ? this.readOwner() : previous?.owner;
    if (owner === undefined) throw new MalformedInput("a position without an owner");
    const rank = flags & HAS_RANK ? int.read(reader) : 0;
    const start = (previous?.start ?? 0) + startChange;
    const offset = (previous?.offset ?? 0) + int.read(reader);
    const step = { parent, side, rank, owner, start, offset } as const;
    if (start < 1 || counterAt(step) > MAX_COUNTER || Math.abs(rank) > MAX_RANK) {
      throw new MalformedInput("a position out of range");
    }
    return this.table.intern(step);
  }

  private readOwner(): Actor | undefined {
    const { reader, owners } = this;
    const index = uint.read(reader);
    if (index === owners.length) owners.push(actorCodec.read(reader));
    return owners[index];
  }
}
