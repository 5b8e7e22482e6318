/** The responses of views, as `@quorate/service/things` describes them. The node's tests are compiled against both. */

/** By the name of the view. */
export interface ViewResponses {
  readonly list: {
    readonly entries: readonly Entry[];
    readonly total: number;
    readonly isSorted: boolean;
    readonly next?: string | undefined;
  };
  readonly details: {
    readonly bytes: number;
    readonly revision: string;
    readonly fields: Readonly<Record<string, string>>;
  };
  /** One line of it. */
  readonly watch: { readonly changes: readonly Change[]; readonly isIncomplete: boolean };
  readonly locks: { readonly locks: readonly Lock[]; readonly next?: string | undefined };
}

export interface Preview {
  readonly bytes: number;
  readonly text?: string;
  readonly hex?: string;
}

export interface Entry {
  readonly path: string;
  readonly value?: Preview;
  readonly revision?: string;
  readonly owner?: string;
  readonly children?: number;
}

export interface Change {
  readonly type: string;
  readonly path: string;
  readonly revision: string;
  readonly value?: Preview | undefined;
}

export interface Participant {
  readonly name: string;
  readonly owner: string;
}

export interface Lock {
  readonly name: string;
  readonly mode: string;
  readonly holders: readonly Participant[];
  readonly waiters: readonly Participant[];
  readonly more: number;
}
