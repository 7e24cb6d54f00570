/**
 * Finds a range's garbage and expired keys, and its median key, by scanning it in the background.
 *
 * A write discards its key's old versions by itself. A sweep is for the keys that are not written again, so it runs
 * when much of the range is garbage, and otherwise rarely.
 */
import type { Instant } from '@quorate/patterns/base';
import { garbageIn, sizeOf, visibleAt } from '../machine/version-store.ts';
import type { Version } from '../protocol/commands.ts';
import { isEmptySpan } from '../protocol/spans.ts';
import { ATTEMPT_WINDOW_TICKS, TICKS_PER_MS } from '../protocol/transactions.ts';
import { Jobs } from '../support/jobs.ts';
import type { LeaderContext } from './leader-context.ts';

const SWEEP_EVERY_MS = 600_000;
/** The share of garbage at which a sweep is worth its cost sooner. */
const GARBAGE_SHARE = 0.25;
/** Expiry times are rounded up to this. */
const EXPIRY_SLOT_MS = 250;
const EXPIRED_KEYS_PER_COMMAND = 500;

export class Sweeper {
  /** The key that divided the range's size in half at the last sweep. */
  medianKey: string | undefined;
  readonly #context: LeaderContext;
  /** By time slot, the keys that expire before `#expiriesKnownUntilMs`. They may have been overwritten since. */
  readonly #expiries = new Map<number, Set<string>>();
  #expiriesKnownUntilMs = 0;
  #sweptAt: Instant | undefined;
  /** The horizon of the last sweep. */
  #sweptHorizon = 0;
  readonly #jobs: Jobs<'sweep' | 'expire' | 'advance'>;

  constructor(context: LeaderContext) {
    this.#context = context;
    this.#jobs = new Jobs(context.spawn);
    this.resized();
  }

  /** Whether a later horizon would let the range discard something. */
  get wantsHorizon(): boolean {
    const { state } = this.#context;
    return state.horizon < state.safeTime || !state.outcomes.isEmpty;
  }

  written(key: string, { expireAtMs }: Version): void {
    if (expireAtMs === 0 || expireAtMs > this.#expiriesKnownUntilMs) return;
    const slot = Math.ceil(expireAtMs / EXPIRY_SLOT_MS);
    this.#expiries.set(slot, (this.#expiries.get(slot) ?? new Set<string>()).add(key));
  }

  resized(): void {
    this.medianKey = undefined;
    this.#sweptAt = undefined;
    const { env, state } = this.#context;
    this.#expiriesKnownUntilMs = state.versions.usage.expiringKeys > 0 ? 0 : env.clock.wall() + 2 * SWEEP_EVERY_MS;
  }

  /** Adopts the directory's horizon, in steps large enough to be worth a log entry. */
  offerHorizon(horizon: number): void {
    const { state, settings, batcher } = this.#context;
    if (!this.wantsHorizon || horizon < state.horizon + (settings.retentionMs / 4) * TICKS_PER_MS) return;
    const forgottenBefore = Math.max(0, horizon - ATTEMPT_WINDOW_TICKS);
    this.#jobs.start('advance', () => batcher.submit({ kind: 'advance', horizon, forgottenBefore }));
  }

  tick(): void {
    if (this.#isSweepDue()) this.#jobs.start('sweep', () => this.#sweep());
    if (this.#expiries.size > 0) this.#jobs.start('expire', () => this.#expire());
  }

  #isSweepDue(): boolean {
    const { env, state, settings } = this.#context;
    if (isEmptySpan(state.span) || state.exporting !== undefined) return false;
    if (env.clock.wall() + SWEEP_EVERY_MS / 2 > this.#expiriesKnownUntilMs) return true;
    const { sizeBytes, liveBytes } = state.versions.usage;
    const ageMs = env.clock.monotonic() - (this.#sweptAt ?? Number.NEGATIVE_INFINITY);
    if (ageMs < settings.retentionMs / 2) return false;
    if (sizeBytes > settings.rangeBytesMax) return true;
    if (sizeBytes === liveBytes || state.horizon === this.#sweptHorizon) return false;
    return ageMs >= SWEEP_EVERY_MS || sizeBytes - liveBytes > GARBAGE_SHARE * sizeBytes;
  }

  async #sweep(): Promise<void> {
    const { env, state, batcher, leadership } = this.#context;
    const { span, horizon, versions } = state;
    this.#expiriesKnownUntilMs = env.clock.wall() + 2 * SWEEP_EVERY_MS;
    const halfBytes = versions.usage.sizeBytes / 2;
    let [passedBytes, medianKey]: [number, string | undefined] = [0, undefined];
    let isComplete = true;
    for (let start = span.start; start < span.end;) {
      const keys: string[] = [];
      start = versions.page({ start, end: span.end }, (key, chain) => {
        if (garbageIn(chain, horizon) > 0) keys.push(key);
        const current = visibleAt(chain, Number.POSITIVE_INFINITY);
        if (current !== undefined) this.written(key, current);
        if (passedBytes > 0 && (passedBytes <= halfBytes || medianKey === undefined)) medianKey = key;
        for (const version of chain) passedBytes += sizeOf(key, version);
      });
      // Under a bulk load the sweep may never reach the end, and the split must not wait for it.
      if (start < span.end && passedBytes > halfBytes) this.medianKey = medianKey;
      if (keys.length === 0) await leadership.pauses.nextTurn();
      else if ((await batcher.submit({ kind: 'collect', keys })).kind !== 'ok') isComplete = false;
      if (leadership.isOver) return;
      if (state.span !== span) return this.resized();
    }
    this.medianKey = medianKey;
    this.#sweptAt = env.clock.monotonic();
    if (isComplete && state.exporting === undefined) this.#sweptHorizon = horizon;
  }

  /** Deletes the keys that are due. A key stays in its slot until a later call finds it gone. */
  async #expire(): Promise<void> {
    const { env, state, batcher, leadership } = this.#context;
    const nowMs = Math.floor(env.clock.wall());
    for (const [slot, candidates] of [...this.#expiries]) {
      if (slot * EXPIRY_SLOT_MS > nowMs) continue;
      const all = [...candidates];
      for (let at = 0; at < all.length && !leadership.isOver; at += EXPIRED_KEYS_PER_COMMAND) {
        const keys = all.slice(at, at + EXPIRED_KEYS_PER_COMMAND).filter((key) => {
          const expireAtMs = state.versions.current(key)?.expireAtMs ?? 0;
          const isDue = expireAtMs !== 0 && expireAtMs <= nowMs && key >= state.span.start && key < state.span.end;
          if (!isDue) candidates.delete(key);
          return isDue;
        });
        await (keys.length > 0 ? batcher.submit({ kind: 'expire', keys, nowMs }) : leadership.pauses.nextTurn());
      }
      if (candidates.size === 0) this.#expiries.delete(slot);
    }
  }
}
