/** A RESP2 reply. */
export type RedisReply = Buffer | number | null | Error | readonly RedisReply[];

/** An array whose elements have not all arrived. */
interface Open {
  readonly items: RedisReply[];
  readonly count: number;
}

export class RedisReplies {
  #input: Buffer = Buffer.alloc(0);
  #later: Buffer[] = [];
  #laterBytes = 0;
  /** Number of buffered bytes needed before parsing can make progress. */
  #needed = 0;
  #at = 0;
  readonly #open: Open[] = [];

  /** Adds a chunk of input, and returns the replies that it completes. */
  push(chunk: Buffer): RedisReply[] {
    this.#later.push(chunk);
    this.#laterBytes += chunk.length;
    if (this.#input.length - this.#at + this.#laterBytes < this.#needed) return [];
    this.#input = Buffer.concat([this.#input.subarray(this.#at), ...this.#later]);
    this.#at = 0;
    this.#later = [];
    this.#laterBytes = 0;
    this.#needed = 0;
    const replies: RedisReply[] = [];
    for (let part = this.#part(); part !== undefined; part = this.#part()) {
      const reply = this.#placed(part);
      if (reply !== undefined) replies.push(reply);
    }
    return replies;
  }

  /** Adds a value to the enclosing arrays, and returns the top-level reply if that is now complete. */
  #placed(part: RedisReply | Open): RedisReply | undefined {
    if (isOpen(part)) {
      this.#open.push(part);
      return undefined;
    }
    let complete = part;
    for (let list = this.#open.at(-1); list !== undefined; list = this.#open.at(-1)) {
      list.items.push(complete);
      if (list.items.length < list.count) return undefined;
      this.#open.pop();
      complete = list.items;
    }
    return complete;
  }

  /** Parses one value or array header. Returns undefined if more input is needed. */
  #part(): RedisReply | Open | undefined {
    const end = this.#input.indexOf('\r\n', this.#at);
    if (end < 0) return undefined;
    const text = this.#input.toString('latin1', this.#at + 1, end);
    const count = Number(text);
    switch (String.fromCharCode(this.#input[this.#at]!)) {
      case '+':
        this.#at = end + 2;
        return Buffer.from(text);
      case '-':
        this.#at = end + 2;
        return new Error(text);
      case ':':
        this.#at = end + 2;
        return count;
      case '*':
        this.#at = end + 2;
        return count > 0 ? { items: [], count } : count === 0 ? [] : null;
      case '$': {
        const after = count < 0 ? end + 2 : end + 2 + count + 2;
        if (after > this.#input.length) {
          this.#needed = after - this.#at;
          return undefined;
        }
        this.#at = after;
        return count < 0 ? null : this.#input.subarray(end + 2, after - 2);
      }
      default:
        throw new Error("the server's reply is not in the Redis protocol");
    }
  }
}

const isOpen = (part: RedisReply | Open): part is Open =>
  part !== null && typeof part === 'object' && 'count' in part && 'items' in part;
