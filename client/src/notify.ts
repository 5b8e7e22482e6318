/**
 * Calls an application's listener. If the listener throws, the error is rethrown as an uncaught exception, so it does
 * not disrupt the client's own work.
 */
export function notify(listener: () => void): void {
  try {
    listener();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
