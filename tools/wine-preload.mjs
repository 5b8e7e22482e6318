/**
 * Preloaded into Node under Wine, to make up for two ways in which Wine differs from Windows.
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

// Under Wine 8, a connection fails if TCP keepalive is switched on before it is established, and `fetch` does that.
const setKeepAlive = Reflect.get(Socket.prototype, "setKeepAlive");
Socket.prototype.setKeepAlive = function (...args) {
  return this.connecting ? this : setKeepAlive.apply(this, args);
};
