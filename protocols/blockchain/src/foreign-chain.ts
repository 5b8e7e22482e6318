/** Thrown when a node's data directory holds a different chain than the one that its settings describe. */
export class ForeignChain extends Error {
  override readonly name = "ForeignChain";

  constructor() {
    super(
      "the data directory has a chain that was created with other settings: " +
        "use the consensus protocol, chain id, gas limits, periods, timeout, validators and accounts with which that chain began, or an empty directory. " +
        "A running chain changes its block gas limit, periods or timeout through a transition",
    );
  }
}
