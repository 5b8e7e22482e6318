/**
 * Keeps a retry from using an entity that a failed attempt has changed. A rollback does not restore objects in memory,
 * and MikroORM and Sequelize write only what they believe to be unsaved. So the retry would skip a change, or make it twice.
 */

import { isDeepStrictEqual } from "node:util";

import { QuorateError } from "@quorate/calls";

import { type Scope, scopes } from "./pools.ts";

interface UnitOfWork {
  getIdentityMap(): Iterable<object> & { delete(entity: object): void };
  getPersistStack(): Iterable<object>;
  getOriginalEntityData(entity: object): object | undefined;
}

/** The members of MikroORM's `EntityManager` that show its entities. */
export interface EntityManager {
  getUnitOfWork(useContext: false): UnitOfWork;
  getComparator(): { prepareEntity(entity: object): object };
  getEventManager(): { registerSubscriber(subscriber: { onFlush(event: { uow: UnitOfWork }): void }): void };
}

const REUSED =
  "nothing was committed: the run needs a retry, but it changes an entity from outside its function, which a rollback does not restore: load or create that entity within run()";
/** The attempt that has last saved each entity. */
const savedBy = new WeakMap<object, Scope["tx"]>();
/** For each run, the checks that the entities which it has inherited from its request are unchanged. */
const checks = new WeakMap<object, readonly { tx: Scope["tx"]; isIntact(): boolean }[]>();

/** Is called before Sequelize writes an instance. Its `_options` stand for its state, because `reload` replaces them. */
export function onInstance(instance: object, options?: { readonly transaction?: unknown }): void {
  const tx = scopes.getStore()?.tx;
  if (tx !== undefined && options?.transaction) onSave(Reflect.get(instance, "_options") ?? instance, tx);
}

/** Notes that an attempt saves `entity`, and fails the run if another of its attempts has done so. */
function onSave(entity: object, tx: Scope["tx"]): void {
  const earlier = savedBy.get(entity);
  if (earlier !== tx && earlier?.job === tx.job) tx.interrupt(new QuorateError("aborted", REUSED));
  else savedBy.set(entity, tx);
}

/** Watches the fork in which MikroORM has just begun an attempt. It has inherited the entities of `request`. */
export function watchEntities(fork: EntityManager, request: EntityManager): void {
  const [{ tx }, parent] = [scopes.getStore()!, request.getUnitOfWork(false)];
  const inherited = new Set([...parent.getIdentityMap(), ...parent.getPersistStack()]);
  const stateOf = (entity: object) => [
    fork.getComparator().prepareEntity(entity),
    { ...parent.getOriginalEntityData(entity) },
    Object.values(entity).map((collection) => collection?.getItems?.(false)),
  ];
  const [before, earlier = []] = [Array.from(inherited, stateOf), checks.get(tx.job)];
  checks.set(tx.job, [...earlier, { tx, isIntact: () => isDeepStrictEqual(Array.from(inherited, stateOf), before) }]);
  // Each flush checks again, because the function of a failed attempt may still be running.
  const onFlush = ({ uow }: { uow: UnitOfWork }): void => {
    if (earlier.some((each) => each.tx !== tx && !each.isIntact())) tx.interrupt(new QuorateError("aborted", REUSED));
    for (const entity of uow.getPersistStack()) if (!inherited.has(entity)) onSave(entity, tx);
  };
  onFlush({ uow: parent });
  fork.getEventManager().registerSubscriber({ onFlush });
  // MikroORM hands the fork's entities to the request before the commit, which can still fail.
  tx.decided.promise.catch(() => {
    for (const entity of parent.getIdentityMap())
      if (savedBy.get(entity) === tx) parent.getIdentityMap().delete(entity);
  });
}
