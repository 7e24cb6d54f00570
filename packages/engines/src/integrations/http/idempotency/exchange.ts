/** What the middleware knows about one request and its response. Several instances of it may see the same request. */

import { fieldOf } from '@quorate/patterns/base';
import type { TypedCoordinator } from '../../../api/typed-coordinator.ts';
import type { Coordinator } from '../../../coordinator.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { isFailedCall } from './failed-calls.ts';
import type { Layer } from './layers.ts';

/** It must not refer to the request or the response, because their garbage collection ends an abandoned claim. */
export class Exchange {
  /** Whether any instance of the middleware has seen the request's key. */
  hasSeenKey = false;
  /** The instances that have claimed the key, outermost first. */
  readonly layers: Layer[] = [];
  /** Whether the framework has responded because the handler took too long. The handler may still be running. */
  hasTimedOut = false;
  /** What the handler threw, if anything. `failed-call` is the error of a call that it made to something else. */
  thrown: 'own-error' | 'failed-call' | undefined;

  readonly noteError = (error: unknown): void => {
    if (fieldOf(error, 'code') === 'FST_ERR_HANDLER_TIMEOUT') this.hasTimedOut = true;
    if (this.thrown !== 'failed-call') this.thrown = isFailedCall(error) ? 'failed-call' : 'own-error';
  };
}

/** @param owner The Node.js response in Express and Fastify, and the context in Hono. */
export const exchangeOf = (owner: object): Exchange => stateOf(owner, Exchange);

/** The open transactions of a framework's request object, by coordinator. */
class Transactions extends Map<object, unknown> {}

export const transactionsOf = (request: object): Map<object, unknown> => stateOf(request, Transactions);

/**
 * Returns the transaction that `idempotency(shared, { sender, transaction: true })` has opened for a request. Pass the request
 * in Express and Fastify, and the context in Hono. Do not commit it or roll it back.
 *
 * @example
 * app.post('/payments', idempotency(shared, { sender, transaction: true }), async (req, res) => {
 *   const tx = requestTransaction(shared, req);
 *   await tx.query('insert into payments (amount) values ($1)', [req.body.amount]);
 *   res.status(201).end();
 * });
 */
export function requestTransaction<Tx, Own extends Tx>(shared: TypedCoordinator<Tx, Own>, request: object): Own;
export function requestTransaction<Tx>(shared: Coordinator<Tx>, request: object): Tx;
export function requestTransaction(shared: object, request: object): unknown {
  const tx = transactionsOf(Object(request)).get(shared);
  if (tx !== undefined) return tx;
  throw invalid(
    'this request has no transaction: only POST and PATCH requests behind idempotency(shared, { sender, transaction: true }) have one',
  );
}
