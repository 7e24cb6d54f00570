/** The source's side of a transfer (see `machine/transfers.ts`). After a failure or an election it starts over. */
import { doubling } from '@quorate/env/async';
import type { Result } from '../machine/validation.ts';
import { inPages, sizeOf } from '../machine/version-store.ts';
import type { KeyVersion, TransferCommand, Version } from '../protocol/commands.ts';
import type { Transfer } from '../protocol/directory.ts';
import { containsKey } from '../protocol/spans.ts';
import type { Transaction } from '../protocol/transactions.ts';
import type { LeaderContext } from './leader-context.ts';
import { WriteThrottle } from './write-throttle.ts';

const RETRY_MS = 50;
const retryDelayMs = /* @__PURE__ */ doubling(1, RETRY_MS);
const ATTEMPTS_MAX = 40;
/** How often the changes made during the copy are sent before the span is frozen. */
const CATCH_UP_ROUNDS = 3;

export class Exporter {
  readonly transfer: Transfer;
  readonly done: Promise<void>;
  /** Whether the destination is known to own the span. */
  isTransferred = false;
  readonly #context: LeaderContext;
  readonly #throttle: WriteThrottle;
  /** The keys before this one have been read for copying. */
  #cursor: string;
  /** The versions written since then. */
  #changes: KeyVersion[] = [];

  constructor(context: LeaderContext, transfer: Transfer) {
    this.#context = context;
    this.transfer = transfer;
    this.#cursor = transfer.start;
    this.#throttle = new WriteThrottle((ms) => context.leadership.pauses.sleep(ms));
    this.done = this.#run();
  }

  /** Returns what a write must wait for so that the copy can catch up, if anything. */
  admit({ mutations }: Transaction): Promise<void> | undefined {
    return this.#throttle.admit(mutations.filter(({ start }) => containsKey(this.transfer, start)));
  }

  written(key: string, version: Version): void {
    if (key < this.#cursor && containsKey(this.transfer, key)) this.#changes.push({ key, version });
  }

  async #run(): Promise<void> {
    const { state } = this.#context;
    const { id: transfer, start, end } = this.transfer;
    const span = { start, end };
    if (!(await this.#inSource({ kind: 'begin-export', transfer, span }))) return;
    while (this.#cursor < end) {
      const versions: KeyVersion[] = [];
      this.#cursor = state.versions.page({ start: this.#cursor, end }, (key, chain) => {
        for (const version of chain) versions.push({ key, version });
      });
      if (!(await this.#send(versions))) return;
    }
    for (let round = 0; round < CATCH_UP_ROUNDS; round++) if (!(await this.#sendChanges())) return;
    this.#throttle.lift();
    if (!(await this.#inSource({ kind: 'freeze', transfer })) || !(await this.#sendChanges())) return;
    await this.#inDestination({ kind: 'end-import', transfer, span, ledger: state.ledger });
  }

  #sendChanges(): Promise<boolean> {
    return this.#send(this.#changes.splice(0));
  }

  async #send(all: readonly KeyVersion[]): Promise<boolean> {
    for (const versions of inPages(all)) {
      if (!(await this.#inDestination({ kind: 'import', transfer: this.transfer.id, versions }))) return false;
      this.#throttle.copied(versions.reduce((bytes, { key, version }) => bytes + sizeOf(key, version), 0));
    }
    return true;
  }

  #inSource(command: TransferCommand): Promise<boolean> {
    return this.#repeat(() => this.#context.batcher.submit(command));
  }

  #inDestination(command: TransferCommand): Promise<boolean> {
    return this.#repeat(() => this.#context.router.call(this.transfer.to, { kind: 'propose', command }));
  }

  /** Repeats an idempotent step. Returns whether the export should go on. */
  async #repeat(step: () => Promise<Result>): Promise<boolean> {
    const { leadership } = this.#context;
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !leadership.isOver; attempt++) {
      const { kind } = await step();
      if (kind === 'transferred') this.isTransferred = true;
      // Once the leadership is over, `written` is no longer called, and the copy could be incomplete.
      if (kind === 'ok' || kind === 'transferred') return kind === 'ok' && !leadership.isOver;
      await leadership.pauses.sleep(retryDelayMs(attempt + 1));
    }
    return false;
  }
}
