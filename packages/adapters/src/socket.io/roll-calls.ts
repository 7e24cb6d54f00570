/** For each question to clients, the servers that have yet to say how many they have asked. Socket.IO only counts answers: it waits for one that has left, and takes one that has come for another. */
export class RollCalls {
  readonly #calls: Map<string, { readonly missing: Set<string>; readonly heard: Set<string> }> = new Map();

  begin(question: string, servers: Iterable<string>, timeoutMs: number): void {
    this.#calls.set(question, { missing: new Set(servers), heard: new Set() });
    setTimeout(() => this.#calls.delete(question), timeoutMs).unref();
  }

  /** Whether what it says counts. */
  hear(question: string, server: string): boolean {
    const call = this.#calls.get(question);
    if (call?.missing.delete(server) === true) call.heard.add(server);
    return call?.heard.has(server) ?? true;
  }

  /** Gives the questions that it will not answer any more. */
  excuse(server: string): string[] {
    return [...this.#calls].filter(([, { missing }]) => missing.delete(server)).map(([question]) => question);
  }
}
