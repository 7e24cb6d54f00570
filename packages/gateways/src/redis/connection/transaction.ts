import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Login } from '../auth/login.ts';
import { keySpecOf } from '../commands/key-specs.ts';
import type { ConsistentKeys, CoreAccess } from '../consistent/consistent-keys.ts';
import type { Keyspace } from '../data/keyspace.ts';
import { ErrorReply, NULL_ARRAY, type Reply, Status, toErrorReply } from '../resp/reply.ts';

type Result = Reply | undefined | Promise<Reply | undefined>;
/** A command that is ready to run. */
export type Run = () => Result;

/** A command that waits for `EXEC`. */
export interface QueuedCommand {
  readonly command: string;
  readonly args: readonly Uint8Array[];
  /** What it is about in the core, if it is. */
  readonly work: CoreAccess | undefined;
  /** `keyspace`: other keys than the usual ones. */
  run(keyspace?: Keyspace): Result;
  /** Runs what answers for it, and tells those who write down what is done. */
  audited(run: Run): Result;
  /** Why it may not be run now: permissions may have changed since it was said. */
  denial(): ErrorReply | undefined;
}

const QUEUED = new Status('QUEUED');
/** Of all its arguments, each with what it takes besides. */
const BYTES_MAX = 64 * 1024 * 1024;
/** So much everybody may have, however much others hold. */
const SMALL_BYTES = 64 * 1024;
const ARGUMENT_BYTES = 100;

/** What a client has gathered since `MULTI`. It runs in one go: nothing of other clients of this node comes between, and other nodes get all of it at once. */
export class Transaction {
  #queue: QueuedCommand[] | undefined;
  #hasFailed = false;
  #bytes = 0;
  /** Keys of the core that must be as they were, each with the revision of its last change. */
  readonly watched: Map<string, number> = new Map();
  /** Its commands are being run: none of them may wait for anything. */
  isRunning = false;

  get isOpen(): boolean {
    return this.#queue !== undefined;
  }

  /** The core has a part in it. */
  get usesCore(): boolean {
    return this.watched.size > 0 || this.#queue?.some(({ work }) => work !== undefined) === true;
  }

  begin(): void {
    if (this.isOpen) throw new ErrorReply('ERR MULTI calls can not be nested');
    this.#queue = [];
    this.#bytes = 0;
    this.#hasFailed = false;
  }

  /** What it makes the node keep. */
  get bytes(): number {
    return this.isOpen ? this.#bytes : 0;
  }

  /** `freeBytes`: what there is room for besides all that clients hold. */
  add(queued: QueuedCommand, freeBytes: number): Reply {
    this.#bytes += queued.args.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, ARGUMENT_BYTES);
    if (this.#bytes > Math.min(BYTES_MAX, SMALL_BYTES + freeBytes)) {
      const why =
        this.#bytes > BYTES_MAX
          ? 'a transaction may have 64 MB here: make several of it'
          : `clients have sent so much that is not done yet that there is no room: ${RETRY_HINTS['temporarily-unavailable']} later`;
      this.#queue = [];
      this.#bytes = 0;
      this.markFailed();
      throw new ErrorReply(`ERR ${why}`);
    }
    this.#queue!.push(queued);
    return QUEUED;
  }

  /** One of its commands cannot be run: none will be. */
  markFailed(): void {
    this.#hasFailed = true;
  }

  discard(what: string): readonly QueuedCommand[] {
    const queue = this.#queue;
    if (queue === undefined) throw new ErrorReply(`ERR ${what} without MULTI`);
    this.end();
    return queue;
  }

  /** Forgets what was gathered, and what was watched. */
  end(): void {
    this.#queue = undefined;
    this.watched.clear();
  }

  /** The answer to each. */
  async execute(consistent: ConsistentKeys | undefined, login: Login): Promise<Reply> {
    const { usesCore } = this;
    const watched = new Map(this.watched);
    const queue = this.discard('EXEC');
    if (this.#hasFailed) throw new ErrorReply('EXECABORT Transaction discarded because of previous errors.');
    for (const each of queue) {
      const denial = each.denial();
      if (denial !== undefined) throw denial;
    }
    if (usesCore && consistent !== undefined) {
      if (queue.some(({ work, command }) => work === undefined && keySpecOf(command) !== undefined))
        throw new ErrorReply(
          `EXECABORT a transaction is about ${consistent.description} or about others, with what it watches, not both`,
        );
      return executeInCore(queue, watched, consistent, login);
    }
    this.isRunning = true;
    const replies = queue.map((each) => replyOf(() => each.audited(() => each.run())));
    this.isRunning = false;
    return Promise.all(replies);
  }
}

/** What is about keys of the core is done there at once; then the rest, which nobody can take back. */
async function executeInCore(
  queue: readonly QueuedCommand[],
  watched: ReadonlyMap<string, number>,
  consistent: ConsistentKeys,
  login: Login,
): Promise<Reply> {
  const inCore = queue.filter(({ work }) => work !== undefined);
  const all = combinedAccess(inCore, watched);
  const replies = await consistent
    .run(all, login, async (view) => {
      const found: Reply[] = [];
      for (const each of inCore) found.push(await replyOf(() => view.withRollback(() => each.run(view.keyspace))));
      return found;
    })
    .catch(async (error: unknown) => {
      await Promise.all(inCore.map((each) => replyOf(() => each.audited(() => Promise.reject(error)))));
      throw error;
    });
  if (replies === NULL_ARRAY) return NULL_ARRAY;
  const left = [...(replies as readonly Reply[])];
  const runs = queue.map((each): Run => {
    if (each.work === undefined) return () => each.run();
    const answer = left.shift()!;
    return () => answer;
  });
  return Promise.all(queue.map((each, at) => replyOf(() => each.audited(runs[at]!))));
}

function combinedAccess(queue: readonly QueuedCommand[], watched: ReadonlyMap<string, number>): CoreAccess {
  const works = queue.flatMap(({ work }) => work ?? []);
  return {
    keys: [...new Set([...watched.keys(), ...works.flatMap(({ keys }) => keys)])],
    reads: works.every(({ reads }) => reads),
    needsTtl: works.some(({ needsTtl }) => needsTtl),
    watched,
  };
}

async function replyOf(run: Run): Promise<Reply> {
  try {
    return (await run()) ?? null;
  } catch (error) {
    return toErrorReply(error);
  }
}
