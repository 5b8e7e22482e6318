/** The services that a node can run. After a change, `npm run generate` updates the manifests. */

export { chubby } from "@quorate/chubby/service";
export { documents } from "@quorate/documents/service";
export { etcd } from "@quorate/etcd/service";
export { ethereum } from "@quorate/ethereum/service";
export { serf } from "@quorate/serf/service";
export { transactions } from "@quorate/transactions/service";
export { zookeeper } from "@quorate/zookeeper/service";
