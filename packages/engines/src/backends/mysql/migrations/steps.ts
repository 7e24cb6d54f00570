/** Runs the steps of a migration, without keeping the application's queries waiting behind them. */
import { retry } from '../../../runtime/async/retry.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { LOCK_WAIT_MAX_MS, pauseAfter } from '../../sql/lock-waits.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import { has } from '../../sql/pool.ts';
import { type MysqlClient, type Query, queryOf } from '../client.ts';
import { assign, LOCK_TIMEOUTS, SessionTimeouts } from '../driver/session-timeouts.ts';
import { isConflict, isLocked, isReadOnly, translatingErrors } from '../errors.ts';
import { withoutTimeout } from '../expressions.ts';
import { poolOf } from '../transactions.ts';

const CONFLICT_PAUSE_MS = 250;
/** The server counts whole seconds. */
const LOCK_WAIT_MAX_S = Math.floor(LOCK_WAIT_MAX_MS / 1000);

export async function holding(query: Query, conditions: readonly string[]): Promise<boolean[]> {
  const { rows } = await query(`select ${conditions.map((each, at) => `${each} as c${at}`).join(', ')} limit 1`);
  return conditions.map((_, at) => Number(rows[0]?.[`c${at}`]) === 1);
}

/** Repeats a step for as long as locks are in its way. Another process may run the same step, so that this one fails. */
export async function runStep(env: EngineEnv, client: MysqlClient, query: Query, step: MigrationStep): Promise<void> {
  const holds = async (condition: string | undefined): Promise<boolean> =>
    condition !== undefined && (await holding(query, [condition]))[0]!;
  if (await holds(step.isNeedless)) return;
  const attempt = (): Promise<void> =>
    sendImpatiently(client, withoutTimeout(step.sql)).catch(async (error: unknown) => {
      if (!(await holds(step.isDone))) throw error;
    });
  await retry(env, attempt, {
    retryIf: (error) => isLocked(error) || isConflict(error),
    delayMs: (failures, error) => (isLocked(error) ? alignedPauseMs(env, pauseAfter(failures)) : CONFLICT_PAUSE_MS),
  });
}

/**
 * Extends a pause to a multiple of its length on the wall clock. Processes that migrate together then wait for the lock
 * at the same moments. Otherwise each would fill the pauses of the others.
 */
const alignedPauseMs = (env: EngineEnv, pauseMs: number): number =>
  LOCK_WAIT_MAX_MS + pauseMs - ((env.clock.wall() + LOCK_WAIT_MAX_MS) % pauseMs);

async function sendImpatiently(client: MysqlClient, sql: string): Promise<void> {
  const borrowed = has(client, 'getConnection')
    ? await translatingErrors(() => poolOf(client).getConnection())
    : undefined;
  const query = queryOf(borrowed ?? client, 'client');
  const timeouts = SessionTimeouts.of(borrowed ?? client);
  let isReusable = true;
  try {
    await assign(query, await timeouts.lowering(query, LOCK_TIMEOUTS, LOCK_WAIT_MAX_S));
    await query(sql);
  } catch (error) {
    isReusable = !isReadOnly(error);
    throw error;
  } finally {
    await assign(query, timeouts.restoring()).catch(() => {
      isReusable = false;
    });
    if (isReusable) borrowed?.release();
    else borrowed?.destroy();
  }
}
