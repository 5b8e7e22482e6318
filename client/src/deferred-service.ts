/** Lets `connect` return at once, although the code of its backend is only loaded when it is needed. */

import type { Service } from "./service.ts";

/**
 * Returns a service that passes each call on to a backend, as soon as that has been loaded.
 * @param hasSnapshots - The backend's value of this field, which is needed before.
 */
export function deferredService(loading: Promise<Service>, hasSnapshots: boolean): Service {
  let loaded: Service | undefined;
  // If the loading fails, each call reports that.
  void loading.then(
    (service) => (loaded = service),
    () => {},
  );
  const use = <T>(call: (service: Service) => Promise<T>): Promise<T> => (loaded ? call(loaded) : loading.then(call));
  return {
    hasSnapshots,
    read: (...args) => use((service) => service.read(...args)),
    commit: (...args) => use((service) => service.commit(...args)),
    openSession: (...args) => use((service) => service.openSession(...args)),
    enqueue: (...args) => use((service) => service.enqueue(...args)),
    locks: (...args) => use((service) => service.locks(...args)),
    breakLock: (...args) => use((service) => service.breakLock(...args)),
    members: (...args) => use((service) => service.members(...args)),
    ping: (...args) => use((service) => service.ping(...args)),
    close: () => use((service) => service.close()),
    async *watch(...args) {
      yield* (await loading).watch(...args);
    },
    async *follow(...args) {
      yield* (await loading).follow(...args);
    },
  };
}
