# The head of the home page. The rest is the README.
layout: home
title: Quorate
titleTemplate: Distributed protocols in TypeScript
hero:
  text: Distributed protocols to run, import and break
  tagline: Locks, membership, shared documents, atomic transactions and private chains in TypeScript.
  actions:
    - { theme: brand, text: Run a cluster, link: /start/first-cluster }
    - { theme: alt, text: Which protocol?, link: /start/which-protocol }
    - { theme: alt, text: Open the lab, link: /lab/index.html, target: _self }
features:
  - title: Raft
    details: One leader orders a replicated log.
    link: /internals/protocols/raft
  - title: Paxos
    details: A majority chooses one value.
    link: /internals/protocols/paxos
  - title: Zab and ZooKeeper
    details: One history, with sessions and watches.
    link: /internals/protocols/zab
  - title: Atomic commit
    details: All databases commit, or none does.
    link: /internals/protocols/commit
  - title: Vector clocks
    details: Two events are ordered, or concurrent.
    link: /internals/protocols/vector-clocks
  - title: Chubby
    details: Locks and caches that rest on leases.
    link: /internals/protocols/locks
  - title: Gossip
    details: Members and failures, without a leader.
    link: /internals/protocols/gossip
  - title: CRDTs
    details: Copies that merge without coordination.
    link: /internals/protocols/crdt
  - title: Blockchains
    details: One chain by authority, stake or work.
    link: /internals/protocols/blockchain
