/**
 * The services that a node can run. After a change, `npm run generate` updates the manifests.
 *
 * The group ids 20 to 28 are reserved: see unserved-data.ts.
 */

export { chubby } from "@quorate/chubby/service";
export { documents } from "@quorate/documents/service";
export { etcd } from "@quorate/etcd/service";
export { ethereum } from "@quorate/ethereum/service";
export { zookeeper } from "@quorate/zookeeper/service";
