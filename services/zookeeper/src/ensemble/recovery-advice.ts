import type { ServiceHost } from "@quorate/service";

/**
 * Tells an operator how to go on after a majority is lost. With ZooKeeper it is enough to delete the lost servers from
 * `zoo.cfg`. That does not work here, because one wrong file would then split the ensemble in two.
 */
export function recoveryAdvice({ node, dataDir }: ServiceHost): string {
  return `If the other servers are lost for good, stop this one, run "quorate recover --as ${node.name} --data-dir ${dataDir}", and start it again`;
}
