import { encodeBatch, encodeCommand } from '../../commands/encoding.ts';
import type { UserAction } from '../../protocol/users.ts';
import type { Proposal, RaftGroup } from '../../raft/types.ts';
import type { CoreMachine } from '../machine/index.ts';
import type { LeaderView } from '../service/leader/leader-view.ts';
import { asCluster } from './access.ts';
import type { Passwords } from './passwords.ts';
import type { UncheckedCore } from './unchecked-core.ts';

interface OwnSecretParts {
  readonly core: Pick<UncheckedCore, 'barrier' | 'onUsersChanged'>;
  readonly group: Pick<RaftGroup, 'propose'>;
  readonly machine: Pick<CoreMachine, 'users'>;
  readonly view: Pick<LeaderView, 'leads' | 'onChange'>;
  readonly passwords: Pick<Passwords, 'secret'>;
}

/** The proposal's outcome is ignored. If it is lost, the next leader tries again. */
const UNHEARD = { reply() {}, refused() {}, lost() {} };

/** Replaces the token signing key after a restore, because the initial one can be read from the backup. */
export class SigningKeyRotation implements Disposable {
  readonly #parts: OwnSecretParts;
  readonly #subscriptions: readonly Disposable[];
  #isReplacing = false;

  constructor(parts: OwnSecretParts) {
    this.#parts = parts;
    const look = (): void => this.#look();
    this.#subscriptions = [parts.view.onChange(look), parts.core.onUsersChanged(look)];
  }

  get #isNeeded(): boolean {
    return this.#parts.view.leads && this.#parts.machine.users.hasKnownSecret;
  }

  #look(): void {
    if (this.#isReplacing || !this.#isNeeded) return;
    this.#isReplacing = true;
    // Catch up first, because a new leader may not have applied an earlier replacement yet.
    const known = this.#parts.core.barrier('check the signing key').then(() => this.#replace());
    known
      .catch(() => {})
      .finally(() => {
        this.#isReplacing = false;
      });
  }

  /**
   * Disables and re-enables authentication, which all releases understand. Both commands are in one entry, so no
   * request runs in between. A concurrent `auth disable` is undone and must be repeated.
   */
  #replace(): void {
    if (!this.#isNeeded) return;
    const { machine, group, passwords } = this.#parts;
    const command = (action: UserAction, secret: string): Uint8Array =>
      asCluster(
        machine.users,
        encodeCommand({ kind: 'users', action, user: '', role: '', secret, permission: undefined }),
      );
    const entry = encodeBatch([command('disable', ''), command('enable', passwords.secret())]);
    group.propose(entry, UNHEARD as Proposal);
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
  }
}
