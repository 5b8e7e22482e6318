etcd: []
zookeeper:
  - case: a client watches a malformed path
    original: registers a watch that never fires
    quorate: registers none; `addWatch` is rejected (-8)
    source: 3.9.4, measured
    matches: '"(addWatch|checkWatches|removeWatches)","/a/(/b|\.)?"'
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
    quorate: have a small margin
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
