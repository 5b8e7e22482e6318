/** A reference to a shared type inside another one. Test its kind with `is`, and open a typed view with `as`. */

import { type Branch } from "../core/branch.ts";
import { type Doc, type ViewClass, viewOf } from "../core/doc.ts";
import { type Draft, draftOf } from "./draft.ts";

export class Nested {
  private readonly doc: Doc;
  /** The branch in the core. Internal to this package. */
  readonly branch: Branch;

  constructor(doc: Doc, branch: Branch) {
    this.doc = doc;
    this.branch = branch;
  }

  /** The name of an element, a hook or a root; otherwise empty. */
  get name(): string {
    return this.branch.name;
  }

  /** Whether the shared type is of this kind, so that {@link as} can open it. */
  is(View: ViewClass<object>): boolean {
    return this.branch.kind === View.kind;
  }

  /**
   * The current content as a draft, to be inserted at another place.
   *
   * @throws DocumentError `too-large`.
   */
  copy(): Draft {
    return draftOf(this.doc.store, this.branch);
  }

  /**
   * Opens the shared type as a typed view. Repeated calls return the same object.
   * @throws DocumentError `wrong-type` if it is of another kind.
   */
  as<V extends object>(View: ViewClass<V>): V {
    return viewOf(this.doc, this.branch, View);
  }
}
