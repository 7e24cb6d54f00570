/** A field of whatever was thrown. Undefined also where its getter throws, as `get status() { return this.response.status }` does without a response. */
export function fieldOf(error: unknown, name: string): unknown {
  try {
    return Object(error)[name];
  } catch {
    return undefined;
  }
}
