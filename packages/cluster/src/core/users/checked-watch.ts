import type { Tasks } from '@quorate/env';
import type { CoreError } from '../../protocol/errors.ts';
import type { WatchMessage, WatchRequest } from '../../protocol/requests.ts';
import type { WatchHandle } from '../core.ts';
import type { UncheckedCore } from './unchecked-core.ts';

/** A watch that is canceled as soon as its caller loses read permission on its range. */
export class CheckedWatch implements WatchHandle {
  readonly #core: UncheckedCore;
  readonly #rejection: () => CoreError | undefined;
  readonly #deliver: (message: WatchMessage) => void;
  readonly #subscription: Disposable | undefined;
  #handle: WatchHandle | undefined;
  #ended = false;

  constructor(
    core: UncheckedCore,
    tasks: Pick<Tasks, 'defer'>,
    rejection: () => CoreError | undefined,
    request: WatchRequest,
    deliver: (message: WatchMessage) => void,
  ) {
    this.#core = core;
    this.#rejection = rejection;
    this.#deliver = deliver;
    const refused = rejection();
    if (refused !== undefined) {
      // Messages are never delivered synchronously.
      tasks.defer(() => this.#refuse(refused));
      return;
    }
    this.#subscription = core.onUsersChanged(() => this.#check());
    this.#handle = core.watch(request, (message) => {
      if (!this.#check()) return;
      if (message.kind === 'canceled') this[Symbol.dispose]();
      deliver(message);
    });
  }

  /** Checks the permission, and returns whether the watch continues. */
  #check(): boolean {
    if (this.#ended) return false;
    const rejection = this.#rejection();
    if (rejection === undefined) return true;
    this.#refuse(rejection);
    return false;
  }

  #refuse({ message: reason }: CoreError): void {
    if (this.#ended) return;
    this[Symbol.dispose]();
    this.#deliver({ kind: 'canceled', revision: this.#core.status.revision, reason, compactRevision: undefined });
  }

  get revision(): number {
    return this.#handle?.revision ?? 0;
  }
  requestProgress(): void {
    this.#handle?.requestProgress();
  }
  pause(): void {
    this.#handle?.pause();
  }
  resume(): void {
    this.#handle?.resume();
  }

  [Symbol.dispose](): void {
    this.#ended = true;
    this.#subscription?.[Symbol.dispose]();
    this.#handle?.[Symbol.dispose]();
  }
}
