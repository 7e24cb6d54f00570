import { DiskError, type Env } from '@quorate/env';
import type { ReplicatedUsers } from '../core/machine/replicated-users.ts';
import { readText, replaceText } from './text-file.ts';

const FILE = 'users.json';

type UsersState = Pick<ReplicatedUsers, 'enabled' | 'authRevision'>;

/**
 * How far the users had come when names last counted, beside the log. A node begins with its snapshot, and reads on only once there is a majority: until then
 * its state may say that everybody is let in, or still have a password of before, while the data that needs no leader is all there.
 * A node with a new disk gets that data from the others, too: the file has no revision until it has once caught up.
 */
export class UsersFile {
  readonly #env: Pick<Env, 'disk' | 'log'>;
  readonly #directory: string;
  readonly #clusterId: number;
  /** 0 while names do not count. */
  #authRevision = 0;
  #saved: number | undefined = 0;
  #isUnknown = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(env: Pick<Env, 'disk' | 'log'>, directory: string, clusterId: number) {
    this.#env = env;
    this.#directory = directory;
    this.#clusterId = clusterId;
  }

  async read(): Promise<void> {
    const text = await readText(this.#env.disk, `${this.#directory}/${FILE}`);
    if (text === undefined) return;
    const [, clusterId, authRevision] = /^\{"clusterId":(\d+)(?:,"authRevision":(\d+))?\}$/.exec(text) ?? [];
    if (clusterId === undefined) this.#env.log.warn(`${FILE} cannot be read, and is not used`);
    if (Number(clusterId) !== this.#clusterId) return;
    this.#isUnknown = authRevision === undefined;
    this.#authRevision = Number(authRevision ?? 0);
    this.#saved = this.#isUnknown ? undefined : this.#authRevision;
  }

  /** This node has never caught up, and cannot tell whether names count. */
  get isUnknown(): boolean {
    return this.#isUnknown;
  }

  /** At the first start in a directory, before there is a log: later it would pass for one that has caught up. */
  async begin(): Promise<void> {
    this.#isUnknown = true;
    await this.#write();
  }

  /** Records that `users` is up to date. It overrides the file, which can be ahead of a recovered cluster. */
  caughtUp(users: UsersState): void {
    if (!this.#isUnknown && !this.isAheadOf(users)) return;
    this.#isUnknown = false;
    this.#authRevision = users.enabled ? users.authRevision : 0;
    this.#writing = this.#writing.then(() => this.#write());
  }

  /** Switching names on does not count as a change; switching them off does. */
  isAheadOf({ enabled, authRevision }: UsersState): boolean {
    return authRevision < this.#authRevision || (authRevision === this.#authRevision && !enabled);
  }

  /** Takes note of a state, unless it is one of before. */
  follow(users: UsersState): void {
    const authRevision = users.enabled ? users.authRevision : 0;
    if (authRevision === this.#authRevision || this.isAheadOf(users)) return;
    this.#authRevision = authRevision;
    this.#writing = this.#writing.then(() => this.#write());
  }

  async close(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    const authRevision = this.#isUnknown ? undefined : this.#authRevision;
    if (authRevision === this.#saved) return;
    const text = JSON.stringify({ clusterId: this.#clusterId, authRevision });
    try {
      await replaceText(this.#env.disk, this.#directory, FILE, text);
      this.#saved = authRevision;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#env.log.warn('how far the users have come cannot be saved', { reason: error.message });
    }
  }
}
