/** What `run` needs to know about an ORM, and the types that follow from it. */

import type { WrappedPool } from "./pools.ts";

/** Opens a transaction, calls `work` with its handle, and commits when that resolves or rolls back when it rejects. */
export type Open<Handle, Options> = (work: Work<Handle>, options?: Options) => PromiseLike<unknown>;
export type Work<Handle> = (handle: Handle) => Promise<void>;

/** @internal */
export interface Adapter<Handle, Options> {
  /** Finds the ORM's pool. Each attempt asks again, because an ORM may create its pool late, or replace it. */
  pool(): WrappedPool | Promise<WrappedPool>;
  readonly open: Open<Handle, Options>;
  /** Writes the changes that the ORM has kept in memory. */
  readonly flush?: (handle: unknown) => Promise<void>;
  /** Counts the changes that the ORM has in memory, without calling its hooks. */
  readonly unsaved?: (handle: unknown) => number;
  /** Adds the options that keep an attempt from inheriting the entities of an earlier one. */
  readonly optionsForRetry?: (options: unknown) => object;
  /** Whether queries find their transaction through the async context, and use the pool if there is none. */
  readonly isAmbient?: boolean;
  /**
   * Whether the branch votes before the ORM's `COMMIT`, for an ORM that would call its commit hooks even if that
   * failed.
   */
  readonly votesEarly?: boolean;
  /**
   * Whether the wrapper must replace methods of the real connection, for an ORM that evicts any object which the pool's
   * events have not shown to it. Such an ORM must itself refuse the queries of a handle whose connection it has
   * released.
   */
  readonly needsRealConnection?: boolean;
}

/**
 * Your ORM or pool as a participant's `orm`. You get one from a function such as `fromDrizzle`. `Handle` is the ORM's
 * transaction object, and `Options` is what the `with` option of `run` can pass to the ORM.
 */
export class Orm<out Handle = unknown, in Options = never> {
  /** @internal */
  readonly adapter: Adapter<Handle, Options>;
  /** Exists only for the compiler, which reads the two types from it. */
  declare readonly types?: Open<Handle, Options>;

  /** @internal */
  constructor(adapter: Adapter<Handle, Options>) {
    this.adapter = adapter;
  }

  /**
   * Lets another library open the transaction on the same pool, such as one that provides `@Transactional()`.
   * @param open - Must begin a new transaction, even within another one, call `work` with its handle, and end the
   *   transaction when `work` has ended.
   * @throws TypeError unless `open` is a function, and for MikroORM
   * @example
   * fromTypeOrm(dataSource).openWith((work) => txHost.withTransaction(Propagation.RequiresNew, () => work(txHost.tx)));
   */
  openWith<OwnHandle = Handle, OwnOptions = never>(
    open: Open<OwnHandle, OwnOptions>,
  ): Orm<NoInfer<OwnHandle>, NoInfer<OwnOptions>> {
    if (typeof open !== "function") throw new TypeError("openWith needs a function that opens a transaction");
    if (this.adapter.flush) throw new TypeError("MikroORM needs no openWith: its own @Transactional() joins a run");
    return new Orm({ ...this.adapter, open, isAmbient: true });
  }
}

/** The names of the participants that have an `orm`. */
export type OrmName<Participants> = {
  [Name in keyof Participants]: Participants[Name] extends { readonly orm: Orm } ? Name & string : never;
}[keyof Participants];

export type HandleOf<Address> = Address extends { readonly orm: Orm<infer Handle> } ? Handle : never;

export type OptionsOf<Address> = Address extends { readonly orm: Orm<unknown, infer Options> } ? Options : never;
