/** The `quorate` command with the etcd service of another release, which the variable `OTHER_RELEASE` selects. */

import { main } from "../../../apps/cli/dist/main.js";
import { TAG } from "../../../services/etcd/dist/state/commands.js";
import { EtcdStore } from "../../../services/etcd/dist/state/store.js";

const store = EtcdStore.prototype;
const { applyInSlices, versionOf } = Object.getOwnPropertyDescriptors(store);

/** Makes the commands for users and roles require this version of the state machine. */
function requireForAuth(version) {
  store.versionOf = (command) => (command[0] === TAG.auth ? version : versionOf.value(command));
}

const releases = {
  /** A newer release, in which users and roles are the new feature of version 2. */
  next() {
    store.version = 2;
    requireForAuth(2);
  },
  /**
   * Imitates an older release that lacks one feature. The current release has added that feature without raising the
   * state machine's version.
   */
  lacking() {
    requireForAuth(undefined);
  },
  /** A buggy release that stores a wrong value. */
  faulty() {
    store.applyInSlices = function (command) {
      const text = Buffer.from(command).toString("latin1").replace("right", "wrong");
      return applyInSlices.value.call(this, Buffer.from(text, "latin1"));
    };
  },
};

releases[process.env["OTHER_RELEASE"]]();
process.exitCode = await main(process.argv.slice(2));
