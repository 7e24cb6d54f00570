/**
 * Who waits for a lease and can be told stands in a table; whoever gives the lease back hands it to the first of them, and tells that one alone. Nobody is told when nobody waits:
 * a notification keeps all others waiting that commit at the same moment.
 */

import type { AcquireRequest } from '../../../ports/backend.ts';
import { Awaited } from '../../support/contended-leases.ts';
import { TURN_MS, type Turns } from '../../support/release-subscription.ts';
import { isNull, type Query, type Row } from '../client.ts';
import { END, GROWN, LEFT } from '../expressions.ts';
import type { Tables } from '../schema.ts';

export class PostgresLine {
  readonly #query: Query;
  readonly #turns: Turns;
  readonly #channel: string;
  /** Names that somebody has waited for lately. */
  readonly #contested = new Awaited();
  /** Attempts that have a place in the line. */
  readonly #standing = new Awaited();
  /** Attempts that have just heard of their turn. */
  readonly #told = new Awaited();
  readonly #release: string;
  readonly #pass: string;
  readonly #leave: string;
  readonly #answer: string;
  readonly #look: string;
  readonly #stand: string;
  readonly #tidy: string;

  /** `channel`: over which `turns` hears. */
  constructor(query: Query, { lease, waiting, forgetful }: Tables, turns: Turns, channel: string) {
    this.#query = query;
    this.#turns = turns;
    this.#channel = channel;
    this.#release = `update ${lease} set until = '-infinity', owner = null where name = $1 and owner = $2
returning ${forgetful}, exists (select from ${waiting} where name = $1) as awaited`;
    // A lease that a guarded transaction still needs is not handed on: then `free` is empty.
    this.#pass = `with free as (
  select from ${lease} where name = $1 and (owner = $2 or until < clock_timestamp()) for update skip locked
), next as (
  delete from ${waiting} where name = $1 and attempt = (
    select attempt from ${waiting} where name = $1 and attempt <> $2 and until > clock_timestamp() and exists (select from free)
    order by since limit 1 for update skip locked) returning attempt, channel
)
update ${lease} set owner = (select attempt from next), until = coalesce((select ${END('$3')} from next), '-infinity'),
  token = case when exists (select from next) then ${GROWN('token')} else token end
where name = $1 and (owner = $2 or exists (select from next))
returning owner is not null as passed, ${forgetful}, (select pg_notify(channel, attempt)::text from next)`;
    this.#leave = `delete from ${waiting} where name = $1 and attempt = $2 returning 1`;
    this.#answer = `update ${lease} set until = ${END('$3')}
where name = $1 and owner = $2 and until > clock_timestamp() returning token::text as token`;
    this.#tidy = `delete from ${waiting} where (name, attempt) in (
  select name, attempt from ${waiting} where until < clock_timestamp() for update skip locked)`;
    this.#look = `select ${LEFT('until')} as wait, token::text as holder,
  (select until > ${END('$3 / 2')} from ${waiting} where name = $1 and attempt = $2) as lasts
from ${lease} where name = $1 and owner <> $2 and until > clock_timestamp()`;
    // All that `acquire` does with a name that another has, at a third of its cost.
    this.#stand = `with held as (
  select until, token from ${lease} where name = $1 and owner <> $2 and until > clock_timestamp()
), standing as (
  insert into ${waiting} (name, attempt, channel, until) select $1, $2, $4, ${END('$3')} from held
  on conflict (name, attempt) do update set until = excluded.until
)
select ${LEFT('until')} as wait, token::text as holder,
  exists (select from ${waiting} where name = $1 and attempt <> $2 and until > clock_timestamp()) as behind from held`;
  }

  get pauseMaxMs(): number {
    return this.#turns.pauseMaxMs;
  }

  /** Whether another was waiting for it when it was given back here last, or had it when it was asked for. */
  isContested(name: string): boolean {
    return this.#contested.has(name);
  }

  async *released(attempt: string, signal: AbortSignal): AsyncGenerator<void, void> {
    for await (const _ of this.#turns.of(attempt, signal)) {
      this.#told.set(attempt, true);
      yield;
    }
  }

  /** What the statement `acquire` gives, which has `standing` in it, or a shorter one that is enough. `willNotify`: see `AcquireResult`. */
  async acquire(
    { name, attempt, ttlMs }: AcquireRequest,
    acquire: string,
  ): Promise<{ row: Row | undefined; willNotify: boolean }> {
    const request = [name, attempt, ttlMs];
    const ask = async (statement: string): Promise<Row | undefined> => (await this.#query(statement, request))[0];
    if (this.#told.has(attempt)) {
      this.#told.set(attempt, false);
      const row = await ask(this.#answer);
      if (row !== undefined) {
        this.#standing.set(attempt, false);
        return { row, willNotify: false };
      }
    } else if (this.#standing.has(attempt)) {
      const willHear = this.#turns.isLive;
      const row = await ask(this.#look);
      if (row?.['lasts'] === true) return { row, willNotify: willHear };
      if (row !== undefined && isNull(row['lasts'])) this.#turns.missed();
    } else if (this.#contested.has(name)) {
      const willHear = this.#turns.isLive;
      const [row] = await this.#query(this.#stand, [...request, this.#channel]);
      if (row !== undefined) {
        this.#standing.set(attempt, true);
        // Who gives it back at this moment hands it to one who stood there before, and that one finds this one.
        return { row, willNotify: willHear && row['behind'] === true };
      }
    }
    const [row] = await this.#query(acquire, [...request, this.#channel]);
    const isRefused = typeof row?.['token'] !== 'string';
    this.#standing.set(attempt, isRefused);
    if (isRefused) this.#contested.set(name, true);
    // Who gives it back at this moment may not have seen who has just come to stand there: so that one asks once more.
    return { row, willNotify: false };
  }

  /** Who died while it waited has left its place. */
  async tidy(): Promise<void> {
    await this.#query(this.#tidy, []);
  }

  /** Gives back the lease, or the place in the line. */
  async release(name: string, attempt: string): Promise<boolean> {
    const isStanding = this.#standing.has(attempt);
    this.#standing.set(attempt, false);
    // Most often nobody waits; then the server has less to plan.
    const [released] = this.#contested.has(name) ? [] : await this.#query(this.#release, [name, attempt]);
    if (released?.['awaited'] === false) return true;
    const [passed] = await this.#query(this.#pass, [name, attempt, TURN_MS]);
    this.#contested.set(name, passed?.['passed'] === true);
    const isPassed = released !== undefined || passed !== undefined;
    // Who gives up may have found that the lease of another is over, and passed that on.
    if (isPassed && !isStanding) return true;
    return (await this.#query(this.#leave, [name, attempt])).length > 0 || isPassed;
  }
}

/** Parts of the statement that takes a lease: who is refused has a place in the line, and keeps it by asking again. */
export const standing = ({ waiting }: Tables): string => `, standing as (
  insert into ${waiting} (name, attempt, channel, until) select $1, $2, $4, ${END('$3')}
  where not exists (select from taken) and not exists (select from born)
  on conflict (name, attempt) do update set until = excluded.until
), leaving as (delete from ${waiting} where name = $1 and attempt = $2 and exists (select from taken))`;
