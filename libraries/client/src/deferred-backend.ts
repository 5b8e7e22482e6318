/** Lets `connect` return at once, although the code of its backend is only loaded when it is needed. */

import type { Backend } from "./backend.ts";

/**
 * Returns a backend that passes each call on to the real one, as soon as that has been loaded.
 * @param hasSnapshots - The backend's value of this field, which is needed before.
 */
export function deferredBackend(loading: Promise<Backend>, hasSnapshots: boolean): Backend {
  let loaded: Backend | undefined;
  // If the loading fails, each call reports that.
  void loading.then(
    (backend) => (loaded = backend),
    () => {},
  );
  const use = <T>(call: (backend: Backend) => Promise<T>): Promise<T> => (loaded ? call(loaded) : loading.then(call));
  return {
    hasSnapshots,
    read: (...args) => use((backend) => backend.read(...args)),
    commit: (...args) => use((backend) => backend.commit(...args)),
    openSession: (...args) => use((backend) => backend.openSession(...args)),
    enqueue: (...args) => use((backend) => backend.enqueue(...args)),
    locks: (...args) => use((backend) => backend.locks(...args)),
    breakLock: (...args) => use((backend) => backend.breakLock(...args)),
    members: (...args) => use((backend) => backend.members(...args)),
    ping: (...args) => use((backend) => backend.ping(...args)),
    close: () => use((backend) => backend.close()),
    async *watch(...args) {
      yield* (await loading).watch(...args);
    },
    async *follow(...args) {
      yield* (await loading).follow(...args);
    },
  };
}
