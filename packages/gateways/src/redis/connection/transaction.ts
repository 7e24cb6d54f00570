import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Login } from '../auth/login.ts';
import { keySpecOf } from '../commands/key-specs.ts';
import type { Consistent, Work } from '../consistent/consistent-keys.ts';
import type { Keyspace } from '../data/keyspace.ts';
import { NO_LIST, Refusal, type Reply, refusalOf, Status } from '../resp/reply.ts';

type Answer = Reply | undefined | Promise<Reply | undefined>;
/** A command that is ready to run. */
export type Run = () => Answer;

/** A command that waits for `EXEC`. */
export interface Queued {
  readonly command: string;
  readonly args: readonly Uint8Array[];
  /** What it is about in the core, if it is. */
  readonly work: Work | undefined;
  /** `keyspace`: other keys than the usual ones. */
  run(keyspace?: Keyspace): Answer;
  /** Runs what answers for it, and tells those who write down what is done. */
  told(run: Run): Answer;
  /** Why it may not be run now: permissions may have changed since it was said. */
  objection(): Refusal | undefined;
}

const QUEUED = new Status('QUEUED');
/** Of all its arguments, each with what it takes besides. */
const BYTES_MAX = 64 * 1024 * 1024;
/** So much everybody may have, however much others hold. */
const SMALL_BYTES = 64 * 1024;
const ARGUMENT_BYTES = 100;

/** What a client has gathered since `MULTI`. It runs in one go: nothing of other clients of this node comes between, and other nodes get all of it at once. */
export class Transaction {
  #queue: Queued[] | undefined;
  #isSpoiled = false;
  #bytes = 0;
  /** Keys of the core that must be as they were, each with the revision of its last change. */
  readonly watched: Map<string, number> = new Map();
  /** Its commands are being run: none of them may wait for anything. */
  isRunning = false;

  get isOpen(): boolean {
    return this.#queue !== undefined;
  }

  /** The core has a part in it. */
  get isDecided(): boolean {
    return this.watched.size > 0 || this.#queue?.some(({ work }) => work !== undefined) === true;
  }

  begin(): void {
    if (this.isOpen) throw new Refusal('ERR MULTI calls can not be nested');
    this.#queue = [];
    this.#bytes = 0;
    this.#isSpoiled = false;
  }

  /** What it makes the node keep. */
  get bytes(): number {
    return this.isOpen ? this.#bytes : 0;
  }

  /** `freeBytes`: what there is room for besides all that clients hold. */
  add(queued: Queued, freeBytes: number): Reply {
    this.#bytes += queued.args.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, ARGUMENT_BYTES);
    if (this.#bytes > Math.min(BYTES_MAX, SMALL_BYTES + freeBytes)) {
      const why =
        this.#bytes > BYTES_MAX
          ? 'a transaction may have 64 MB here: make several of it'
          : `clients have sent so much that is not done yet that there is no room: ${RETRY_HINTS['temporarily-unavailable']} later`;
      this.#queue = [];
      this.#bytes = 0;
      this.spoil();
      throw new Refusal(`ERR ${why}`);
    }
    this.#queue!.push(queued);
    return QUEUED;
  }

  /** One of its commands cannot be run: none will be. */
  spoil(): void {
    this.#isSpoiled = true;
  }

  discard(what: string): readonly Queued[] {
    const queue = this.#queue;
    if (queue === undefined) throw new Refusal(`ERR ${what} without MULTI`);
    this.end();
    return queue;
  }

  /** Forgets what was gathered, and what was watched. */
  end(): void {
    this.#queue = undefined;
    this.watched.clear();
  }

  /** The answer to each. */
  async execute(consistent: Consistent | undefined, login: Login): Promise<Reply> {
    const { isDecided } = this;
    const watched = new Map(this.watched);
    const queue = this.discard('EXEC');
    if (this.#isSpoiled) throw new Refusal('EXECABORT Transaction discarded because of previous errors.');
    for (const each of queue) {
      const objection = each.objection();
      if (objection !== undefined) throw objection;
    }
    if (isDecided && consistent !== undefined) {
      if (queue.some(({ work, command }) => work === undefined && keySpecOf(command) !== undefined))
        throw new Refusal(
          `EXECABORT a transaction is about ${consistent.shown} or about others, with what it watches, not both`,
        );
      return decided(queue, watched, consistent, login);
    }
    this.isRunning = true;
    const answers = queue.map((each) => answered(() => each.told(() => each.run())));
    this.isRunning = false;
    return Promise.all(answers);
  }
}

/** What is about keys of the core is done there at once; then the rest, which nobody can take back. */
async function decided(
  queue: readonly Queued[],
  watched: ReadonlyMap<string, number>,
  consistent: Consistent,
  login: Login,
): Promise<Reply> {
  const inCore = queue.filter(({ work }) => work !== undefined);
  const all = together(inCore, watched);
  const answers = await consistent
    .run(all, login, async (view) => {
      const found: Reply[] = [];
      for (const each of inCore) found.push(await answered(() => view.wholly(() => each.run(view.keyspace))));
      return found;
    })
    .catch(async (error: unknown) => {
      await Promise.all(inCore.map((each) => answered(() => each.told(() => Promise.reject(error)))));
      throw error;
    });
  if (answers === NO_LIST) return NO_LIST;
  const left = [...(answers as readonly Reply[])];
  const runs = queue.map((each): Run => {
    if (each.work === undefined) return () => each.run();
    const answer = left.shift()!;
    return () => answer;
  });
  return Promise.all(queue.map((each, at) => answered(() => each.told(runs[at]!))));
}

function together(queue: readonly Queued[], watched: ReadonlyMap<string, number>): Work {
  const works = queue.flatMap(({ work }) => work ?? []);
  return {
    keys: [...new Set([...watched.keys(), ...works.flatMap(({ keys }) => keys)])],
    reads: works.every(({ reads }) => reads),
    asksTime: works.some(({ asksTime }) => asksTime),
    watched,
  };
}

async function answered(run: Run): Promise<Reply> {
  try {
    return (await run()) ?? null;
  } catch (error) {
    return refusalOf(error);
  }
}
