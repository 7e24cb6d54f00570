/** For each question to clients, the servers that have yet to say how many they have asked. Socket.IO only counts them, and so waits for one that has left. */
export class RollCalls {
  readonly #calls: Map<string, { readonly missing: Set<string>; readonly excused: Set<string> }> = new Map();

  begin(question: string, servers: Iterable<string>, timeoutMs: number): void {
    this.#calls.set(question, { missing: new Set(servers), excused: new Set() });
    setTimeout(() => this.#calls.delete(question), timeoutMs).unref();
  }

  /** False when it has been answered for. */
  hear(question: string, server: string): boolean {
    const call = this.#calls.get(question);
    call?.missing.delete(server);
    return call?.excused.has(server) !== true;
  }

  /** Gives the questions that it will not answer any more. */
  excuse(server: string): string[] {
    const open = [...this.#calls].filter(([, { missing }]) => missing.delete(server));
    for (const [, { excused }] of open) excused.add(server);
    return open.map(([question]) => question);
  }
}
