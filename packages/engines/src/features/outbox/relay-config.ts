import type { MemoryAccount } from '@quorate/patterns/resilience';
import type { OutboxRelay, OutboxRelayOptions } from '@quorate/patterns/transactions';
import type { NumberedMessage, OutboxStore } from '../../ports/outbox-store.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import { backoffSeconds } from '../../runtime/async/retry.ts';
import type { Context } from '../../runtime/context.ts';
import { guardedDelay } from '../../runtime/handlers/listeners.ts';
import type { Deliver } from './delivery.ts';

/** The arguments of one `relay()` call. */
export interface RelayConfig<Tx, M = never> {
  readonly context: Context<Tx>;
  /** The name of the outbox. */
  readonly name: string;
  readonly store: OutboxStore<Tx>;
  readonly deliver: Deliver<M>;
  readonly pollMs: number;
  /** Whether the relay may look less often than `pollMs`. */
  readonly backsOff: boolean;
  readonly sendMs: number;
  /** The options that the kernel interprets, without defaults. */
  readonly options: Pick<Partial<OutboxRelayOptions>, 'sendingMax' | 'attemptsMax' | 'delayMs' | 'whenPoisoned'>;
}

/** Notifies a coordinator's relays, by the name of their outbox, that this process has added messages. */
export class NewMessages extends Notifier {}

/** The timeout of one request to the store. */
export const STORE_TIMEOUT_MS = 10_000;

/** With the default delays, the attempts of a message span about an hour. */
const ATTEMPTS_MAX = 20;
const DELAY_MAX_MS = 300_000;
/** The bounds on messages that have been read but not delivered: their number, and the characters of their bodies. */
const BUFFERED_MAX = 5000;
/** In characters, each of which may need two bytes. */
const BUFFERED_MAX_LENGTH = 32_000_000;
const KEYS_PER_READ = 1000;

type KernelOptions = NonNullable<ConstructorParameters<typeof OutboxRelay<NumberedMessage>>[0]>;

export function kernelOptionsOf<Tx>(
  { context, name, sendMs, options }: RelayConfig<Tx>,
  memory: MemoryAccount,
): KernelOptions {
  const { attemptsMax = ATTEMPTS_MAX, delayMs: customDelayMs } = options;
  const defaultDelayMs = (attempt: number): number => backoffSeconds(context.env, attempt, DELAY_MAX_MS);
  // A negative delay means no delay.
  const custom =
    customDelayMs &&
    ((attempt: number): number => {
      const delayMs = customDelayMs(attempt);
      return Math.max(delayMs, 0);
    });
  return {
    ...options,
    sendMs,
    readMs: 3 * STORE_TIMEOUT_MS,
    timesSends: false,
    attemptsMax,
    delayMs: guardedDelay(context.warnings, 'QUORATE_OUTBOX', `outbox ${name}`, custom, defaultDelayMs),
    aheadMax: BUFFERED_MAX,
    aheadSize: {
      get max() {
        return memory.reserve(2 * BUFFERED_MAX_LENGTH) / 2;
      },
      of: ({ body }) => body.length,
    },
    acknowledges: 'each',
    keysMax: KEYS_PER_READ,
  };
}
