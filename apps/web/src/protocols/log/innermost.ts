/** Finds a consensus protocol's own message inside the message of a server that runs the protocol. */

interface Wrapped {
  readonly type: string;
  readonly message?: Wrapped;
}

/** Returns the type of the innermost message. Each layer of a server wraps the messages of the layer below it. */
export function innermostType({ type, message }: Wrapped): string {
  return message?.type === undefined ? type : innermostType(message);
}
