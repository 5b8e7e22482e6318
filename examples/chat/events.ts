// The events of the chat. The server and the page both import these types, so the compiler checks that they agree.

export interface ClientEvents {
  say: (text: string) => void;
}

export interface ServerEvents {
  /** Tells a new user how many lines have been said in the room so far. */
  welcome: (room: { lines: number }) => void;
  users: (names: string[]) => void;
  said: (line: { user: string; text: string }) => void;
}
