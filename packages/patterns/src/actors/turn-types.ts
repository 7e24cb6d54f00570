import type { Instant } from '../base/index.ts';
import type { CallChain } from './call-chain.ts';
import type { MailboxOptions } from './mailbox.ts';

/**
 * Which messages an actor may start while one of its turns is awaiting. `none`: no message. `call-chain`: only calls
 * that the awaiting turn itself caused. `always`: any message, so the actor's state can change at every `await`.
 */
export type Reentrancy = 'none' | 'call-chain' | 'always';

export interface ActorOptions {
  /** Default none. */
  readonly reentrancy?: Reentrancy;
  readonly mailbox?: MailboxOptions;
}

export interface TurnSchedulerOptions {
  /** Identifies this scheduler in call chains. Must be unique across all schedulers and their restarts. */
  readonly name: string;
  /** Maximum consecutive turns of one actor before others run. Default 10. */
  readonly throughput?: number;
  /** Maximum turns before the scheduler yields to the event loop. Default 1,000. */
  readonly turnsPerTick?: number;
  /** Maximum turns in progress per actor. Default 100. */
  readonly interleavedMax?: number;
  /** Maximum length of a call chain. Default 32. */
  readonly depthMax?: number;
  /** Maximum number of actors. Default 1,000,000. */
  readonly actorsMax?: number;
}

export type TurnInput<M, S = never> =
  | { readonly kind: 'spawn'; readonly actor: string; readonly options?: ActorOptions }
  /**
   * `chain` is the call chain of the turn that awaits the reply, if any. The message is rejected if it cannot start
   * before `deadline`.
   */
  | {
      readonly kind: 'tell';
      readonly actor: string;
      readonly message: M;
      readonly priority?: number;
      readonly chain?: CallChain | undefined;
      readonly deadline?: Instant | undefined;
    }
  /**
   * A system message. It precedes ordinary messages and is delivered even to a suspended actor, but never during a
   * turn.
   */
  | { readonly kind: 'signal'; readonly actor: string; readonly signal: S }
  /** The handler is awaiting something, so other actors may run. */
  | { readonly kind: 'waits'; readonly turn: number }
  | { readonly kind: 'finished'; readonly turn: number }
  /** The turn failed. The actor is suspended until it is resumed or stopped. */
  | { readonly kind: 'failed'; readonly turn: number }
  /** The turn has ended, and its message is stashed. */
  | { readonly kind: 'stash'; readonly turn: number }
  | { readonly kind: 'unstash' | 'suspend' | 'resume'; readonly actor: string }
  /** Stops the actor after its current turns finish. */
  | { readonly kind: 'stop'; readonly actor: string }
  | { readonly kind: 'tick' };

/**
 * Why a message will not be handled. `refused`: the mailbox is full, and a `room` effect follows. `deadlock`: the actor
 * is waiting for this very call; `circle` lists the cycle. `expired`: the deadline passed.
 */
export type Rejection =
  | { readonly why: 'refused' | 'dropped' | 'expired' | 'stopped' | 'unknown-actor' | 'stash-full' | 'too-deep' }
  | { readonly why: 'deadlock'; readonly circle: readonly string[] };

export type TurnEffect<M, S = never> =
  /**
   * Run the handler, then report `finished`, `failed` or `stash`. Report `waits` first if the handler is asynchronous.
   * `chain` ends with this turn; pass it with every call that the handler awaits.
   */
  | {
      readonly kind: 'turn';
      readonly turn: number;
      readonly actor: string;
      readonly message: M;
      readonly chain: CallChain;
      readonly deadline: Instant | undefined;
    }
  /** Like `turn`, for a system message. It cannot be stashed. */
  | {
      readonly kind: 'signal';
      readonly turn: number;
      readonly actor: string;
      readonly signal: S;
      readonly chain: CallChain;
    }
  | { readonly kind: 'rejected'; readonly actor: string; readonly message: M; readonly rejection: Rejection }
  | { readonly kind: 'signal-rejected'; readonly actor: string; readonly signal: S }
  /** The mailbox has space again, so refused senders may retry. */
  | { readonly kind: 'room'; readonly actor: string }
  /** The spawn failed because `actorsMax` is reached. */
  | { readonly kind: 'not-spawned'; readonly actor: string }
  | { readonly kind: 'stopped'; readonly actor: string };
