/** Network coordinates of this node and of the members that it has measured. */

import type { Name } from "../swim/member.ts";
import type { Chooser } from "../swim/random-members.ts";
import type { Coordinate } from "./coordinate.ts";
import { isValid, Vivaldi } from "./vivaldi.ts";

export class Coordinates {
  private readonly vivaldi: Vivaldi = new Vivaldi();
  private readonly others: Map<Name, Coordinate> = new Map();

  get own(): Coordinate {
    return this.vivaldi.coordinate;
  }

  of(name: Name): Coordinate | undefined {
    return this.others.get(name);
  }

  /**
   * Updates this node's coordinate from a measured round trip to a member.
   * @param theirs - The coordinate that the member sent. Ignored if it is invalid.
   */
  update(ctx: Chooser, name: Name, theirs: Coordinate, rttMs: number): void {
    if (!isValid(theirs)) return;
    this.vivaldi.update(ctx, name, theirs, rttMs / 1000);
    this.others.set(name, theirs);
  }

  remove(name: Name): void {
    this.vivaldi.forget(name);
    this.others.delete(name);
  }
}
