/**
 * Tracks, for each broadcast that expects acknowledgements, which servers have not yet reported their client count.
 * Socket.IO only counts the reports, so it would wait for a server that has left, and would mistake the report of a
 * newly joined server for that of another.
 */
export class AckTracker {
  readonly #calls: Map<string, { readonly missing: Set<string>; readonly responded: Set<string> }> = new Map();

  begin(request: string, servers: Iterable<string>, timeoutMs: number): void {
    this.#calls.set(request, { missing: new Set(servers), responded: new Set() });
    setTimeout(() => this.#calls.delete(request), timeoutMs).unref();
  }

  /** Records a server's response. Returns false if the server was not expected to respond and must be ignored. */
  record(request: string, server: string): boolean {
    const call = this.#calls.get(request);
    if (call?.missing.delete(server) === true) call.responded.add(server);
    return call?.responded.has(server) ?? true;
  }

  /** Stops waiting for a server that has left. Returns the requests that it had not yet responded to. */
  removeServer(server: string): string[] {
    return [...this.#calls].filter(([, { missing }]) => missing.delete(server)).map(([request]) => request);
  }
}
