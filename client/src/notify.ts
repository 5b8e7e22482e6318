/** Calls a listener of the program. Its error is an uncaught one, and does not stop the client. */
export function notify(listener: () => void): void {
  try {
    listener();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
