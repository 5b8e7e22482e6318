# All known differences from the originals. `npm run generate` writes the tables in the documentation from this list.
# The differential tests accept a mismatch only if an entry `matches` it.
etcd:
  - case: version
    original: reports its own; `downgrade` prepares the data for the previous release
    quorate: "reports 3.7.1, with the storage version 3.7.0; `downgrade` is refused: [restore a snapshot](../guides/etcd-migration.md#move-back-to-etcd) instead"
  - case: version in metrics, body of `/health`
    original: reports its own version; in 3.4, the body has no `reason`
    quorate: as 3.7
    e2e:
      tests: [TestCtlV3Alarm, TestV3MetricsSecure, TestV3MetricsInsecure, TestV3CurlCipherSuitesValid]
      output: 'expected "(etcd_server_version|\{\\"health)'
  - case: v2 API
    original: "with `--enable-v2`, until 3.5"
    quorate: refuses the flag, which the sample configuration of 3.4 has
    e2e:
      tests: [TestEtcdExampleConfig, TestCtlV3Migrate]
      output: enable-v2 is not supported|response is invalid json
  - case: "`etcd gateway`, `etcd grpc-proxy`"
    original: separate servers in the same binary
    quorate: refused; keep etcd's binary for them
    e2e:
      tests: [TestGateway, TestGrpcproxyAndCommonName]
      output: is not part of Quorate
  - case: files of a member
    original: a bbolt database, which tools may open
    quorate: its own format
    e2e:
      tests: [TestEtcdCorruptHash]
      output: "member/snap/db: no such file"
  - case: log of a peer with a common name that is not allowed
    original: "`remote error: tls: bad certificate`"
    quorate: "`client certificate authentication failed`"
    e2e:
      tests: [TestEtcdPeerCNAuth]
      output: peer-cert-allowed-cn does not allow
  - case: RangeStream, `get --stream`
    original: since 3.7; messages grow with the number of keys
    quorate: messages of about 256 KiB; also as JSON, at `/v3/kv/rangestream`
  - case: "`keys_only`"
    original: "3.7 omits the lease, unless sorted by value"
    quorate: includes it
  - case: HashKV at the revision of a compaction
    original: remembers the hashes of its latest compactions, which cover the removed history
    quorate: hashes the keys at that revision; earlier revisions are rejected
  - case: a gRPC call at a member that has no leader
    original: ends after 7 s, and the Go client repeats it
    quorate: "[waits until its deadline](../guides/etcd.md#when-a-member-is-cut-off); the Go client gets it back sooner, and repeats it"
  - case: a read-only transaction that only compares
    original: is serializable, so its answer may be stale
    quorate: is linearizable
  - case: "`dbSize`"
    original: includes free space, which counts against the quota
    quorate: equals `dbSizeInUse`, because free space does not count
  - case: log messages
    original: have a `caller`; `--log-format=console` writes plain text
    quorate: always JSON with `level`, `ts` and `msg`; most messages are worded differently
  - case: "`--wal-dir`"
    original: holds the log's files
    quorate: holds [a folder](../guides/etcd-configuration.md#put-the-write-ahead-log-on-its-own-disk) with the log and the checkpoints
  - case: size of a request
    original: adds about 18 bytes before it checks the limit
    quorate: counts only the bytes that the client sent
  - case: revision in responses to a lagging watch
    original: the newest, so a client that resumes there loses events
    quorate: the revision up to which events were sent
  - case: progress request
    original: "3.4 answers at once"
    quorate: answered when all watchers have their events
  - case: watch from the compacted revision
    original: omits deletions before 3.5.16; 3.6 omits a put that its transaction deleted
    quorate: sends all
  - case: a watcher loses its permission
    original: continues
    quorate: is cancelled
  - case: renewal of a lease
    original: is forwarded to the leader
    quorate: waits until a quorum has it on disk; a periodic renewal also waits up to 100 ms, to be batched with others
  - case: leases after an election
    original: have their full time again, unless checkpoints are enabled
    quorate: expire up to two seconds later
  - case: a lease ends while its client waits for a lock
    original: "3.4 grants a lock without a key"
    quorate: "`mutex: session is expired`, at once"
  - case: observers of an election
    original: are told of every leader, including those already replaced
    quorate: are told of the latest leader only
  - case: space after a compaction
    original: needs `defrag` and `alarm disarm`
    quorate: is free at once; `defrag` only shrinks the file, while the member serves
  - case: quota
    original: one member's alarm stops writes on all members
    quorate: each member checks its own size
  - case: a new voter
    original: votes at once
    quorate: votes when it has caught up, so it can be added while a member is down
  - case: learners
    original: are limited in number, and serve only some requests
    quorate: are unlimited unless you set `--max-learners`, and serve all requests
  - case: peer URLs of a member
    original: may be several; in 3.4, changing them ends a learner's learner status
    quorate: only one, and further ones are refused; a learner stays a learner
  - case: TLS between members
    original: each peer URL chooses `http` or `https`
    quorate: all members use the same scheme; to change it, restart all of them
  - case: name and client URLs of a member
    original: are stored in the replicated log
    quorate: are known once the member has connected; 0.0.0.0 is replaced by the member's host
  - case: ids of members and cluster
    original: follow from the peer URLs
    quorate: the same if `quorate etcd` created the cluster; otherwise they follow from the names
  - case: all members are restored from volume snapshots of different times
    original: serves again with a majority
    source: 3.5.16, measured
    quorate: "[serves again](../operating/backup.md#after-restoring-volume-snapshots) once every voter is up, under a new cluster id"
  - case: a new cluster has the token and a machine of an old one, of which a member still runs
    original: is founded
    source: 3.5.16, measured
    quorate: "joins the old cluster or stops, so it [needs its own token](../operating/deployment.md#a-second-cluster)"
  - case: a member of several that starts with an empty disk, without having been removed and added
    original: exits
    quorate: rejoins under its name and id, unless `QUORATE_REJOIN` is `false`
  - case: an expired certificate of the member
    original: starts
    quorate: refuses to start, but replaces a certificate that `--auto-tls` made
  - case: a certificate of a client or peer with a `keyUsage` that lacks `digitalSignature`
    original: is accepted
    quorate: is rejected by OpenSSL, with the reason in the log
  - case: default of `--election-timeout`
    original: 1000 ms
    quorate: 500 ms; 1000 ms if `--heartbeat-interval` is given
  - case: "`/members` and `/version` at the peer port; `/debug/vars`"
    original: are served
    quorate: not found
  - case: "`--client-cert-auth` without an authority"
    original: trusts the system's certificate authorities
    quorate: is refused
  - case: "`--strict-reconfig-check=false`"
    original: a removal that loses the quorum succeeds
    quorate: it times out, and completes when a majority of the remaining members runs
  - case: "`--max-request-bytes`"
    original: any
    quorate: more than 48 MiB is refused at the start
  - case: the name of a removed member
    original: is reused
    quorate: is reused, too; `quorate members` shows the new member as `n1+2`
  - case: a member starts with the state `existing` before `member add`
    original: exits
    quorate: waits
  - case: "`--force-new-cluster`"
    original: "3.4 acts at every start with data; ids stay"
    quorate: "[acts once](../guides/etcd.md#force-a-new-cluster); ids change, unless it was the only member"
  - case: exit status after SIGTERM
    original: "143"
    quorate: "0"
  - case: simple tokens
    original: are in the memory of each member
    quorate: can be checked by every member, also after a restart
  - case: MemberList, Status, AuthStatus, list of alarms
    original: "3.5.30 needs a user; 3.7 needs no `root` for AuthStatus"
    quorate: need no user, as Patroni 3.0 expects
  - case: JSON requests of web pages
    original: follow `--cors`, by default `*`
    quorate: rejected, unless `--cors` is given and allows them
  - case: CORS headers
    original: are on every answer over HTTP
    quorate: are on the probes and `/version`, and on the answers to an origin that `--cors` allows
    matches: "header access-control-allow-\\w+: .*, we have none$"
  - case: other HTTP headers
    original: "has no `Connection`; `/metrics` is chunked, and its type may name an `escaping`"
    quorate: "`Connection: keep-alive`; `/metrics` has a `Content-Length`"
    matches: "header connection:|^GET /metrics, header (content-|transfer-)"
  - case: length of a large answer in JSON
    original: Debian's 3.5.30 sends it in chunks, and its 3.5.16 with a `Content-Length`
    quorate: has a `Content-Length`
    matches: "^JSON kv/\\w+, header (transfer-encoding: etcd has .*chunked, we have none|content-length: etcd has none)"
  - case: chunks of a large answer in JSON
    original: the newline after a large message of a stream is a chunk of its own
    quorate: the newline is in the message's chunk; a message is split into chunks if it exceeds 64 MiB, or while unread answers occupy 256 MiB
    matches: '^JSON (watch|maintenance/snapshot), pieces: .*"\\n".*, we have JSON and a newline$'
  - case: fields of an error in JSON
    original: "3.5 has `error`, and in a stream `grpc_code` and `http_code`; later versions have only `code` and `message`"
    quorate: has all of them
  - case: a snapshot without a user, while authentication is on
    original: "fails with `Unknown` and `auth: user name is empty`"
    quorate: "fails like every other call, with `InvalidArgument`"
    matches: "maintenance/snapshot, \\w+: etcd has .*(auth: user name is empty|500|error 2)"
  - case: token of a WebSocket
    original: is not accepted by 3.4 and 3.5.16
    quorate: in `Authorization`, or as the subprotocols `Bearer, TOKEN`
  - case: unusual values in JSON
    original: '3.5.16 ignores an unknown name of an enum, such as `"ascend"` or `"1"`; it refuses `"0x4d"` as a number, and a line break in base64'
    quorate: refuses the unknown name, because a mistyped comparison would compare something else; accepts the other two
  - case: malformed rest of a JSON stream
    original: ignored
    quorate: fails the call
zookeeper:
  - case: a server loses the quorum, and a client accepts read-only connections
    original: refuses existing sessions, and new ones unless local sessions are on
    source: "3.8.0, measured with kazoo 2.8.0 and Java's client"
    quorate: both can still read; writes are rejected (-119); the session continues when the quorum is back
  - case: all servers were down for longer than a session's timeout
    original: the session gets its full timeout again; Curator's LeaderLatch then has two leaders permanently
    source: "3.8.0, measured with Curator 5.4.0; CURATOR-696"
    quorate: the session ends before its server accepts clients
  - case: a container is empty
    original: deleted at the next check, which runs once a minute, even if it has only just become empty
    source: "3.8.0, measured with kazoo 2.8.0 and Curator 5.4.0"
    quorate: deleted once it has stayed empty for a minute
  - case: the tree takes half of the process's heap
    original: the server runs out of memory, and again after each restart
    source: "3.8.0, `DataTree.java` has no limit"
    quorate: data of 256 bytes or more is on disk, up to `--zookeeper-bytes`; beyond either limit, writes that add data are refused (-125), deletions are not
  - case: watches take a quarter of the process's heap
    original: the server runs out of memory
    source: "3.8.0, `WatchManager.java` has no limit"
    quorate: a connection that asks for more than its share is closed
  - case: a one-shot watch fires where the client has a persistent watch, too
    original: the persistent watch is removed
    source: "3.8.0, measured; ZOOKEEPER-4466, fixed in 3.9.0"
    quorate: it stays
  - case: a client adds a persistent and a recursive watch on the same path
    original: the later one replaces the earlier one; in 3.9 both stay
    source: "3.8.0 and 3.9.6, measured; ZOOKEEPER-4466"
    quorate: both stay
  - case: the parts of a `multi` together exceed an enforced quota
    original: accepted, since each part is checked against the usage before the first
    source: "3.9.4, `ZooKeeperServer.java`"
    quorate: refused (-125)
  - case: Java's client with a chroot reconnects while it watches the configuration
    original: reports that `/zookeeper/config` was deleted
    source: "3.8.0, measured"
    quorate: reports nothing
  - case: the counter in zxids is full after 4.3 billion writes
    original: forces an election
    source: since 3.5.0, ZOOKEEPER-1277
    quorate: begins the next epoch under the same leader
  - case: "`sync` on a deposed leader"
    original: may be answered before the leader notices
    source: "3.9.5, `Leader.java`"
    quorate: needs a quorum
  - case: a session's password
    original: computed from its id
    source: "3.9.5, `ZooKeeperServer.java`"
    quorate: random, except for a session that was converted from ZooKeeper
  - case: four-letter words without a whitelist
    original: "`srvr` only, so that kazoo's `server_version()` fails"
    source: "3.8.0, measured with kazoo 2.8.0; ZOOKEEPER-2693"
    quorate: "`conf envi isro mntr ruok srvr stat`"
  - case: a four-letter word arrives while the server does not serve yet
    original: answered, but about one connection in thirty stays open, and a health check that reads to its end hangs
    source: "3.8.0, measured"
    quorate: answered and closed
  - case: "`extendedTypesEnabled` is not set"
    original: nodes with a time to live are refused (-6)
    source: "3.8.0, measured"
    quorate: they can be created, unless it is set to `false`
  - case: a user of the AdminServer downloads or replaces the tree
    original: allowed with all permissions for `/`, which by default everyone has; a snapshot replaces the tree of one server
    source: "3.9.5, `Commands.java`"
    quorate: only the administrator; a snapshot replaces the tree of all servers
  - case: a session has moved to another server, and its old connection is still open
    original: a follower or observer still answers reads and `sync` there; closing there ends the session
    source: "3.9.6, measured"
    quorate: the old connection is closed
  - case: an access control list names `sasl` or `x509`, and no `authProvider.N` is set
    original: rejected (-114)
    source: "3.9.6, measured"
    quorate: accepted
  - case: "`reconfig` with a line without an address for clients"
    original: rejected (-8)
    source: "3.9.6, measured"
    quorate: rejected only if the present line of that server has one
  - case: "`reconfig` leaves a single server"
    original: "rejected (-8), unless `standaloneEnabled=false`"
    source: "3.9.5, `PrepRequestProcessor.java`"
    quorate: "accepted; servers can be added again"
  - case: "the lines `server.N` differ between servers"
    original: each server counts quorums by its own file
    source: "3.9.5, `QuorumPeerConfig.java`"
    quorate: the list of a majority of the participants counts; other servers are observers
  - case: a server returns with an empty disk
    original: "votes at once, unless `db.autocreate=false`"
    source: "3.9.5, the administrator's guide"
    quorate: is an observer until it has caught up
  - case: all servers are restored from snapshots of different times
    original: serves again with any majority
    source: 3.9.4, measured
    quorate: "[serves again](../operating/backup.md#after-restoring-volume-snapshots) once every participant is up"
  - case: an access control list has an address in an unusual form
    original: keeps its text; accepts leading zeros in IPv4
    source: "3.9.4, `IPAuthenticationProvider.java`"
    quorate: stores an IPv6 address in its shortest or its full form; rejects such zeros (-114)
  - case: a string has a character beyond U+FFFF
    original: returns and stores it in an encoding that it cannot read, so a user with such a name loses its nodes at a restart
    source: 3.9.4 and 3.8.0, measured
    quorate: keeps it
    matches: '\["sync","~/😀"\]'
  - case: monitoring asks for stats of ZooKeeper's queues, caches, handshakes or JVM
    original: has them, and the extremes of `fsynctime` and `snapshottime`
    source: 3.9.4, measured
    quorate: omits them; `commit_count` grows on followers, too
    matches: 'zabstate\.\w+\.(empty|wildcard|\w*reachable)\w*: Quorate undefined|envi\.(java\.|node\.version)|server_stats\.(fsync_threshold|non_mtls)\w+: Quorate undefined'
  - case: the settings in `conf` and `icfg`
    original: directories end with `version-2`; `icfg` is null in an ensemble
    source: 3.9.4, measured
    quorate: directories are those of `zoo.cfg`; `initLimit`, `syncLimit` and `electionAlg` are omitted
    matches: 'conf\.data\w*[dD]ir: .*/version-2"|conf\.(\w+Limit|electionAlg): Quorate undefined|icfg.*original null'
ethereum:
  - case: the proof of a slot in empty storage
    original: has the node `0x80`
    quorate: has no node
    matches: 'proof\.0: Quorate undefined, original "0x80"'
  - case: "`totalDifficulty` of a block"
    original: is 0
    quorate: is absent
    matches: '\.totalDifficulty: Quorate undefined'
  - case: the first poll of a log filter
    original: returns earlier logs, too
    quorate: returns logs since its creation; `eth_getFilterLogs` has the earlier ones
    matches: '\.firstPoll\.\d+: Quorate undefined'
  - case: estimates of gas
    original: are exact, where both agree
    quorate: have a small margin if the code calls a contract, or needs more gas than it uses; are near the maximum if it catches a call that burns all gas
    matches: '"eth_estimateGas".* Quorate "0x\w+", original "0x'
  - case: "`size` of a block"
    original: can be a few bytes less
    quorate: is the length of its encoding
    matches: '\.size: Quorate "0x'
  - case: "`eth_getLogs` beyond the last block"
    original: returns the logs so far
    quorate: is rejected, since a node that lags would omit logs
    matches: '"eth_getLogs".*"toBlock":"0x.* Quorate "error"'
  - case: "`blockTimestamp` of a mined transaction"
    original: Hardhat omits it
    quorate: has it
    matches: '"eth_getTransactionByHash".*\.blockTimestamp: Quorate "time"'
