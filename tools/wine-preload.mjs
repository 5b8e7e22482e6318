/**
 * Preloaded into Node under Wine, to make up for the ways in which that differs from a user's Windows.
 */
import { realpathSync } from "node:fs";
import { registerHooks } from "node:module";
import { Socket } from "node:net";
import { fileURLToPath, pathToFileURL } from "node:url";

// Wine presents a Linux symbolic link as an ordinary directory. Node would then load each workspace twice, once by its
// own path and once below `node_modules`. On Windows itself npm creates junctions, which Node follows.
registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    if (!/\/node_modules\/(@quorate|quorate)\//.test(found.url)) return found;
    return { ...found, url: pathToFileURL(realpathSync.native(fileURLToPath(found.url))).href };
  },
});

// We can install no Node 26 for Windows (see peers.sh), and the `quorate` command would refuse this older one.
Object.defineProperty(process.versions, "node", { value: "26.0.0" });

// Under Wine 8, a connection fails if TCP keepalive is switched on before it is established, and `fetch` does that.
const setKeepAlive = Reflect.get(Socket.prototype, "setKeepAlive");
Socket.prototype.setKeepAlive = function (...args) {
  return this.connecting ? this : setKeepAlive.apply(this, args);
};
