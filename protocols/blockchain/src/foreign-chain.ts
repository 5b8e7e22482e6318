/** Thrown when a node's data directory holds a different chain than the one that its settings describe. */
export class ForeignChain extends Error {
  override readonly name = "ForeignChain";

  constructor() {
    super(
      "the data directory has a chain that was created with other settings: " +
        "use the consensus protocol, chain id, gas limits, periods, timeout, validators and accounts with which that chain began. For another chain, keep this directory and use another one. " +
        "Only a consortium's chain can change its block gas limit, periods or timeout later, through a transition",
    );
  }
}
