import type { Socket } from "node:net";

/**
 * Returns the reason why a client may not change the cluster, or undefined if it may.
 * @param header - Looks up a header of the client's request by its lower-case name.
 */
export type OperatorDenial = (client: Socket, header: (name: string) => unknown) => string | undefined;
