/** Runs that violate an invariant, for the page that explains them. */
export const EXAMPLES: readonly (readonly [title: string, run: string])[] = [
  [
    "A follower acknowledges an entry before it is on its disk",
    "raft@1,inflightMessages=1,uncommittedBytes=200,leaseReads=0,bug=acknowledges-before-durable,seed=1,scenario=crash-unsynced",
  ],
  [
    "A follower votes before its vote is on its disk",
    "raft@1,bug=votes-before-durable,seed=10,scenario=manual,do=1.stall.n2~1.crash.n3~177.crash.n2~177.partition.both.n1~208.release.n2~208.start.n2~208.start.n3",
  ],
  [
    "A leader answers a read without asking the others",
    "raft@1,nodes=5,leaseReads=0,bug=reads-without-heartbeats,seed=2,scenario=manual,do=301.partition.both.n1~1022.ask.n5.5~1068.ask.n1.8",
  ],
  [
    "A ZooKeeper client takes the lock as soon as its watch fires",
    "zookeeper@2,clients=4,recipes=1,bug=event-means-lock,seed=1,scenario=calm",
  ],
];
