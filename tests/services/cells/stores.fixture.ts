/** The cases that every SQL store of a cell must pass. */
import { setTimeout } from 'node:timers/promises';
import { memory } from '@quorate/engines/memory';
import { type CellStore, cell, cellControl } from '@quorate/services/cells';
import { expect, test } from 'vitest';

export interface Subject<Tx> {
  readonly pool: Tx;
  storeIn(table: string): CellStore<Tx>;
  /** Runs `work` at the isolation level REPEATABLE READ. */
  transaction(work: (tx: Tx, query: (sql: string) => Promise<unknown>) => Promise<void>): Promise<unknown>;
}

/** @param id Makes the names of the tables unique. */
export function storeCases<Tx>(id: string, subject: () => Subject<Tx>): void {
  const created = async (name: string): Promise<CellStore<Tx>> => {
    const store = subject().storeIn(`${id}_${name}`);
    await store.create(['first', 'ü "\\ 🙂']);
    return store;
  };

  test('keeps existing rows, and writes only the expected revision', async () => {
    const store = await created('rows');
    expect([await store.write(0, 'second', 1), await store.write(0, 'third', 1)]).toEqual([true, false]);
    await store.create(['x', 'y', 'z']);
    expect(await store.list()).toEqual(['second', 'ü "\\ 🙂', 'z']);
    expect([await store.read(0), await store.read(3)]).toEqual([{ revision: 2, value: 'second' }, undefined]);
    await expect(store.readLocked(subject().pool, 0)).rejects.toMatchObject({ code: 'invalid-argument' });
  });

  // postgres.js does not expose the transaction status.
  if (id !== 'js')
    test('refuses a connection whose transaction has ended', async () => {
      const store = await created('ended');
      await subject().transaction(async (tx, query) => {
        await query('rollback');
        await expect(store.readLocked(tx, 0)).rejects.toMatchObject({ code: 'invalid-argument' });
      });
    });

  test('cannot write a row while a transaction has locked it', async () => {
    const store = await created('locks');
    await subject().transaction(async (tx) => {
      await store.readLocked(tx, 0);
      await expect(store.write(0, 'second', 1)).rejects.toThrow(/lock.*timeout/i);
      expect(await store.write(1, 'second', 1)).toBe(true);
    });
    expect(await store.write(0, 'second', 1)).toBe(true);
  });

  test('never returns a row from an old snapshot', async () => {
    const store = await created('snapshot');
    let seen: unknown;
    const transaction = subject().transaction(async (tx, query) => {
      await query(`select * from ${id}_snapshot`);
      await store.write(0, 'second', 1);
      seen = (await store.readLocked(tx, 0))?.value;
    });
    const outcome = await transaction.then(
      () => seen,
      (error) => error.code,
    );
    expect(['second', '40001']).toContain(outcome);
  });

  test('moves a tenant whose transactions always overlap', async () => {
    const stores = { a: subject().storeIn(`${id}_a`), b: subject().storeIn(`${id}_b`) };
    const hooks = { copy() {}, verify: () => true, delete() {} };
    const control = cellControl(memory(), { stores, hooks, graceMs: 0, deleteAfterMs: 0, pauseMaxMs: 60_000 });
    await control.init({ a: { service: 'a' }, b: { service: 'b' } }, { buckets: 1 });
    const local = cell(stores.a);
    const job = async (): Promise<string> => {
      for (;;) {
        const error = await subject()
          .transaction((tx) => local.guard(tx, 'acme').then(() => setTimeout(40)))
          .then(
            () => undefined,
            (failure) => failure,
          );
        if (error !== undefined && error.code !== '40001') return error.code;
      }
    };
    const jobs = Promise.all([0, 13, 26].map((delayMs) => setTimeout(delayMs).then(job)));
    await setTimeout(100);
    await control.move('acme', 'b');
    expect(await jobs).toEqual(['wrong-cell', 'wrong-cell', 'wrong-cell']);
    expect([await cell(stores.b).owns('acme'), await cell(stores.a).owns('globex')]).toEqual([true, true]);
  });
}
