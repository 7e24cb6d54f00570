import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type Coordinator, idempotency, requestTransaction } from '@quorate/engines';
import express from 'express';
import fastify from 'fastify';
import { Hono } from 'hono';
import { describe, expect, onTestFinished, test } from 'vitest';

interface Queryable {
  query(text: string): Promise<unknown>;
}

/** Returns the status to send. */
type Handler = (tx: Queryable) => Promise<number>;
type Post = (headers: Record<string, string>) => Promise<Response>;
type Shared = Coordinator<unknown>;

const OPTIONS = { transaction: true };

const frameworks: Record<string, (shared: Shared, handler: Handler) => Promise<Post>> = {
  async Express(shared, handler) {
    const app = express().set('env', 'test');
    app.post('/', idempotency(shared, { sender: () => '', ...OPTIONS }), async (request, response) => {
      response.status(await handler(requestTransaction(shared, request) as Queryable)).write('pa');
      response.end('id');
    });
    const server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return (headers) =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { method: 'POST', headers });
  },
  async Fastify(shared, handler) {
    const app = fastify({ forceCloseConnections: true });
    await app.register(idempotency(shared, { sender: () => '', ...OPTIONS }));
    app.post('/', async (request, reply) => {
      reply.code(await handler(requestTransaction(shared, request) as Queryable));
      return 'paid';
    });
    const url = await app.listen({ host: '127.0.0.1', port: 0 });
    onTestFinished(() => app.close());
    return (headers) => fetch(url, { method: 'POST', headers });
  },
  async Hono(shared, handler) {
    const app = new Hono().onError((_error, c) => c.text('failed', 500));
    app.post('/', idempotency(shared, { sender: () => '', ...OPTIONS }), async (c) =>
      c.text('paid', (await handler(requestTransaction(shared, c) as Queryable)) as 201),
    );
    return async (headers) => app.request('/', { method: 'POST', headers });
  },
};

export interface Database {
  readonly shared: Shared;
  /** Counts the committed rows of a table `payments (id int)`, which starts empty. */
  count(): Promise<number>;
  /** A statement that kills its own connection. */
  readonly disconnect: string;
}

/** Tests the middleware's `transaction` option in each framework. */
export function testRequestTransactions(open: () => Promise<Database>): void {
  describe.each(Object.entries(frameworks))('a request that shares its transaction in %s', (name, serve) => {
    test('can be retried after each kind of rollback, and is then replayed', async () => {
      const { shared, count, disconnect } = await open();
      const endings: Handler[] = [
        () => Promise.reject(new Error('a bug')),
        async () => 402,
        // The handler reports success, but its commit fails.
        (tx) => tx.query(disconnect).then(Number, () => 201),
        async () => shared.once(`nested in ${name}`, () => 201),
      ];
      const post = await serve(shared, async (tx) => {
        await tx.query('insert into payments values (1)');
        return endings.shift()!(tx);
      });
      const send = async (): Promise<unknown[]> => {
        const response = await post({ 'idempotency-key': name });
        const text = await response.text();
        // The server may take a moment to notice that the connection with the claim is gone.
        if (response.status === 409) return send();
        return [Math.min(response.status, 500), text === 'paid', await count()];
      };
      const outcomes = [await send(), await send(), await send(), await send(), await send()];
      expect(outcomes).toEqual([
        [500, false, 0],
        [402, true, 0],
        [500, false, 0],
        [201, true, 1],
        [201, true, 1],
      ]);
    });

    test('gets 409 while it runs, and has a transaction without a key too', async () => {
      const { shared, count } = await open();
      const headers = { 'idempotency-key': `${name} twice` };
      let duplicate: number | undefined;
      const post: Post = await serve(shared, async (tx) => {
        await tx.query('insert into payments values (1)');
        duplicate ??= (await post(headers)).status;
        return 201;
      });
      expect([(await post(headers)).status, duplicate, (await post({})).status]).toEqual([201, 409, 201]);
      expect(await count()).toBe(2);
    });
  });
}
