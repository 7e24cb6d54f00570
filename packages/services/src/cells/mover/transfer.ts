/** Calls the application's hooks for each tenant of a unit. */
import type { EngineEnv } from '@quorate/engines';
import { bucketOfUnit, type CellTable, keyOf, type Unit } from '@quorate/patterns/cells';
import { checkTenant } from '../tenant.ts';
import type { CellHooks, CopyContext, HookContext } from './hooks.ts';
import type { MoverSettings } from './options.ts';

/** A tenant that writes faster than it can be copied never catches up. The pause then decides. */
const CATCH_UP_ROUNDS_MAX = 10;
/** A round of `catchUp` is fast enough for the pause if it takes this share of `pauseMaxMs`. */
const FAST_ROUND_SHARE = 0.1;

export class VerificationFailed extends Error {}

export interface TransferContext extends Omit<HookContext<unknown>, 'tenant'> {
  readonly env: EngineEnv;
  readonly settings: MoverSettings;
  readonly table: CellTable;
  readonly unit: Unit;
  /** The cell whose data changes. */
  readonly cell: string;
}

export class Transfer {
  readonly #context: TransferContext;
  readonly #hooks: CellHooks<unknown>;

  constructor(context: TransferContext) {
    this.#context = context;
    this.#hooks = context.settings.hooks(keyOf(context.unit) === undefined ? 'buckets' : 'tenants');
  }

  /** Copies the unit while the source serves it, until little is left for the pause. */
  async copy(from: string): Promise<void> {
    const { env, settings } = this.#context;
    for (const tenant of await this.#tenantsIn(from)) await this.#hooks.copy(this.#copyContext(tenant, from));
    if (this.#hooks.catchUp === undefined) return;
    for (let round = 1; round <= CATCH_UP_ROUNDS_MAX; round++) {
      const startedAt = env.clock.monotonic();
      await this.#catchUp(from);
      if (env.clock.monotonic() - startedAt <= settings.pauseMaxMs * FAST_ROUND_SHARE) return;
    }
  }

  /** Copies the last changes from the fenced source, and verifies the result. */
  async finish(from: string): Promise<void> {
    for (const tenant of await this.#catchUp(from)) {
      const verdict = await this.#hooks.verify(this.#copyContext(tenant, from));
      if (verdict !== true) throw new VerificationFailed(`verify returned ${verdict} for tenant ${tenant}`);
    }
  }

  async delete(): Promise<void> {
    const { cell } = this.#context;
    for (const tenant of await this.#tenantsIn(cell)) await this.#hooks.delete({ ...this.#hookContext(tenant), cell });
  }

  /** Returns the tenants of either cell, because a bucket gains and loses tenants while it is copied. */
  async #catchUp(from: string): Promise<ReadonlySet<string>> {
    const [inSource, copied] = await Promise.all([this.#tenantsIn(from), this.#tenantsIn(this.#context.cell)]);
    const tenants = new Set([...inSource, ...copied]);
    for (const tenant of tenants) {
      const context = this.#copyContext(tenant, from);
      if (copied.has(tenant) && this.#hooks.catchUp !== undefined) await this.#hooks.catchUp(context);
      else await this.#hooks.copy(context);
    }
    return tenants;
  }

  /** A pinned tenant is a unit of its own, so it neither moves nor is deleted with its bucket. */
  async #tenantsIn(cell: string): Promise<ReadonlySet<string>> {
    const { table, unit, signal } = this.#context;
    const tenant = keyOf(unit);
    if (tenant !== undefined) return new Set([tenant]);
    const listed = await this.#hooks.tenants!({ cell, bucket: bucketOfUnit(unit, table.bucketCount), signal });
    return new Set([...listed].map(checkTenant).filter((each) => table.unitOf(each) === unit));
  }

  #hookContext(tenant: string): HookContext<unknown> {
    const { signal, guard, progress } = this.#context;
    signal.throwIfAborted();
    return { tenant, signal, guard, progress };
  }

  #copyContext(tenant: string, from: string): CopyContext<unknown> {
    return { ...this.#hookContext(tenant), from, to: this.#context.cell };
  }
}
