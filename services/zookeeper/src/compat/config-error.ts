/** An error in a configuration, with a message for the operator. */
export class ZooConfigError extends Error {
  override readonly name = "ZooConfigError";
}
