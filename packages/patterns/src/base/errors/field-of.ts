/**
 * Reads a property of any thrown value. Returns undefined if its getter throws, as `get status() { return
 * this.response.status }` does when there is no response.
 */
export function fieldOf(error: unknown, name: string): unknown {
  try {
    return Object(error)[name];
  } catch {
    return undefined;
  }
}
