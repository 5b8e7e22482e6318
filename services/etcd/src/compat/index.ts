export { foundingToken } from "../gateway/founders.ts";
export { FLAGS, help } from "./flags.ts";
export { restoredMember } from "./member-directory.ts";
export { type EtcdOptions, readEtcdOptions } from "./options.ts";
export { tlsRules } from "./tls-rules.ts";
export { presetsIn, translate, type Translation, withEtcdFlags } from "./translate.ts";
export { listOf } from "./urls.ts";
export { usage } from "./usage.ts";
export { CLUSTER_VERSION, ETCD_VERSION } from "../version.ts";
