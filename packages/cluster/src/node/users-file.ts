import { DiskError, type Env } from '@quorate/env';
import type { ReplicatedUsers } from '../core/machine/auth/replicated-users.ts';
import { readText, replaceText } from '../storage/text-file.ts';

const FILE = 'users.json';

type UsersState = Pick<ReplicatedUsers, 'enabled' | 'authRevision'>;

/**
 * Records the latest auth revision that this node has applied, next to the log.
 *
 * A restarted node loads its snapshot and replays the log only once there is a majority. Until then its users may be
 * outdated, and this file reveals that. On a new disk the file has no revision until the node has caught up once.
 */
export class UsersFile {
  readonly #env: Pick<Env, 'disk' | 'log'>;
  readonly #directory: string;
  readonly #clusterId: number;
  /** The latest auth revision applied, or 0 while authentication is disabled. */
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
    if (clusterId === undefined) this.#env.log.warn(`cannot parse ${FILE}, ignoring it`);
    if (Number(clusterId) !== this.#clusterId) return;
    this.#isUnknown = authRevision === undefined;
    this.#authRevision = Number(authRevision ?? 0);
    this.#saved = this.#isUnknown ? undefined : this.#authRevision;
  }

  /** Whether this node has never caught up, and so cannot know if authentication is enabled. */
  get isUnknown(): boolean {
    return this.#isUnknown;
  }

  /** Marks a new node. Must run before the log is created, or a restart would treat the node as having caught up. */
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

  /**
   * Whether the given state is older than the file. Enabling authentication does not increase the revision; disabling
   * does.
   */
  isAheadOf({ enabled, authRevision }: UsersState): boolean {
    return authRevision < this.#authRevision || (authRevision === this.#authRevision && !enabled);
  }

  /** Records the state, unless it is older than the file. */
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
      this.#env.log.warn(`cannot write ${FILE}`, { reason: error.message });
    }
  }
}
